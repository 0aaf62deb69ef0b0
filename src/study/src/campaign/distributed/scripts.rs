//! Scripts that have an existing scheduler run `hms sweep PLAN --slice i/n` for every i.
//!
//! A slice is tried again unless it ends with 0, with 100 (failed trials are results), or with 2 or
//! 6, which a second try cannot change.
//!
//! A Kubernetes pod that is preempted, evicted or drained uses up no retry. Each pod requests
//! `--jobs` cores and twice the estimated memory of its runs.

use serde_json::json;

use hms_inputs::shell::quoted;

/// Where a Kubernetes job mounts its volume, and its working folder.
const MOUNT: &str = "/data";

/// Most slices of a Slurm array. Its default `MaxArraySize` is 1001, and the greatest index is one
/// less (slurm.conf(5)).
pub const SLURM_SLICES_MAX: usize = 1000;

/// What is to be run.
#[derive(Clone, Copy, Debug)]
pub struct Job<'a> {
    /// Id of the plan.
    pub id: &'a str,
    /// Path or URL of the plan, as the workers see it.
    pub location: &'a str,
    /// Number of slices.
    pub slices: usize,
    /// Cores of each.
    pub cores: u16,
    /// How often a slice is tried again.
    pub retries: u16,
}

/// What a Kubernetes job needs beyond a [`Job`].
#[derive(Clone, Copy, Debug)]
pub struct Pod<'a> {
    /// An image that has `hms` and `sh`.
    pub image: &'a str,
    /// The memory to request, in MiB.
    pub memory_mib: u64,
    /// The persistent volume claim that holds the plan. Pods on several nodes write to it, so it
    /// needs the access mode `ReadWriteMany`.
    pub claim: Option<&'a str>,
    /// A secret whose keys become environment variables.
    pub secret: Option<&'a str>,
}

impl Job<'_> {
    /// The command for the slice whose number the shell gets from `index`. The plan is named by a
    /// variable, which no scheduler expands.
    fn command(&self, index: &str) -> String {
        format!(
            "hms sweep --quiet --jobs {} --slice \"{index}/{}\" -- \"$HMS_PLAN\"",
            self.cores, self.slices
        )
    }

    /// A shell function that runs the slice `$1` with retries.
    fn function(&self) -> String {
        format!(
            r#"export HMS_PLAN={location}
slice() {{
  for _ in {{0..{retries}}}; do
    {command}
    code=$?
    case $code in 0 | 100) return 0 ;; 2 | 6 | 130) break ;; esac
  done
  return "$code"
}}"#,
            location = quoted(self.location),
            retries = self.retries,
            command = self.command("$1"),
        )
    }

    /// A job array for `sbatch`.
    pub fn slurm(&self) -> String {
        let Job { id, slices, cores, .. } = self;
        let function = self.function();
        format!(
            r#"#!/usr/bin/env bash
#SBATCH --job-name=hms-{id}
#SBATCH --array=1-{slices}
#SBATCH --cpus-per-task={cores}
#SBATCH --requeue
{function}
slice "$SLURM_ARRAY_TASK_ID"
"#
        )
    }

    /// A script for GNU parallel, which gets the script's arguments.
    pub fn parallel(&self) -> String {
        let slices = self.slices;
        let function = self.function();
        format!(
            r#"#!/usr/bin/env bash
# Arguments go to GNU parallel, such as --jobs 4 or --sshloginfile hosts.txt.
{function}
export -f slice
seq {slices} | PARALLEL_SHELL=bash parallel --env slice --env HMS_PLAN "$@" slice
"#
        )
    }

    /// An indexed job for `kubectl create`, as JSON.
    pub fn kubernetes(&self, pod: Pod<'_>) -> String {
        // Kubernetes expands `$(NAME)` in commands and values, and reads `$$` as `$`.
        let literal = |text: &str| text.replace('$', "$$");
        let command = self.command("$((JOB_COMPLETION_INDEX + 1))");
        let script = format!("{command}; code=$?; [ $code = 100 ] || exit $code");
        let mut container = json!({
            "name": "hms",
            "image": pod.image,
            "command": ["sh", "-c", literal(&script)],
            "env": [{ "name": "HMS_PLAN", "value": literal(self.location) }],
            "resources": { "requests": { "cpu": self.cores.to_string(), "memory": format!("{}Mi", pod.memory_mib) } },
        });
        let mut spec = json!({ "restartPolicy": "Never" });
        if let Some(secret) = pod.secret {
            container["envFrom"] = json!([{ "secretRef": { "name": secret } }]);
        }
        if let Some(claim) = pod.claim {
            container["workingDir"] = json!(MOUNT);
            container["volumeMounts"] = json!([{ "name": "plan", "mountPath": MOUNT }]);
            spec["volumes"] =
                json!([{ "name": "plan", "persistentVolumeClaim": { "claimName": claim } }]);
        }
        spec["containers"] = json!([container]);
        // The first rule that matches counts. A pod that is preempted, evicted or drained is
        // replaced without using up a retry.
        let rules = json!([
            { "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] },
            { "action": "FailJob", "onExitCodes": { "operator": "In", "values": [2, 6] } },
        ]);
        let job = json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": { "generateName": format!("hms-{}-", self.id) },
            "spec": {
                "completionMode": "Indexed",
                "completions": self.slices,
                "parallelism": self.slices,
                "backoffLimitPerIndex": self.retries,
                "podFailurePolicy": { "rules": rules },
                "template": { "spec": spec },
            },
        });
        format!("{job:#}\n")
    }
}
