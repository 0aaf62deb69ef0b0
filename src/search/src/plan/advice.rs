//! What a user must know about a plan, and what to change if it gains nothing.

use std::fmt;

use hms_inputs::plausibility;
use hms_machine::ServiceId;
use hms_machine::protocol::Obstacle;
use hms_scenario::model::Service;
use hms_settings::{Key, System};
use hms_study::outcomes::note_on_missing_episodes;
use hms_study::remedies::note_on_placement;

use super::SearchPlan;
use crate::goals::figures::Figures;

/// The share of asynchronous calls that may still be under way at the end of a run without any
/// fault.
const ASYNC_UNDER_WAY: f64 = 0.005;
/// Time for slower starts, and for callers to learn that the replicas are ready.
const START_MARGIN_SECONDS: f64 = 2.0;

/// What a search without a recommendation could not reach. It is displayed with the command's flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextStep {
    /// The search was not asked to change these components.
    IncludeGenes(Vec<String>),
    /// The baseline has no timeouts that a search can change, as a mesh would.
    TryMesh {
        /// Its name.
        baseline: String,
        /// Whether it has retries.
        has_retries: bool,
    },
    /// The baseline lacks HMS's own failure detector or supervisor.
    TryOwnStack,
    /// A search with this many trials, or for another objective, may gain.
    SearchLonger(u64),
    /// A change of the scenario, stack or campaign file, in a sentence.
    Edit(String),
}

impl fmt::Display for NextStep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NextStep::IncludeGenes(names) => write!(
                formatter,
                "The search left out {}. Use --genes all to include that.",
                names.join(", ")
            ),
            NextStep::TryMesh { baseline, has_retries } => write!(
                formatter,
                "Timeouts{} were out of reach: `{baseline}` has none that the search can change. \
                 To see what a mesh would gain, use --from istio.",
                if *has_retries { "" } else { " and retries" }
            ),
            NextStep::TryOwnStack => formatter.write_str(
                "HMS's own failure detector and supervisor were out of reach. To evolve them, use \
                 --from full.",
            ),
            NextStep::SearchLonger(trials) => write!(
                formatter,
                "A longer search (--trials {trials}) or another --objective may gain."
            ),
            NextStep::Edit(sentence) => formatter.write_str(sentence),
        }
    }
}

impl SearchPlan {
    /// How the search could improve its objectives without helping anyone, and what prevents that.
    pub fn loophole_warnings(&self) -> Vec<String> {
        let parts = || self.objectives().iter().flat_map(|objective| &objective.0.parts);
        let bounded = self.criteria.stated.iter().flat_map(|goals| &goals.constraints);
        let watched: Vec<_> = (parts().map(|(figure, _)| figure.kind))
            .chain(bounded.map(|constraint| constraint.objective.kind))
            .collect();

        let warning = |(figure, _): &(hms_trial::Figure, f64)| {
            let hms_trial::Loophole { by, closed_by } = figure.kind?.definition().loophole?;
            let (name, other) = (&figure.name, closed_by.name());
            (!watched.contains(&Some(closed_by))).then(|| {
                format!("a search can improve {name} by {by}: add {other} as an objective")
            })
        };
        parts().filter_map(warning).collect()
    }

    /// Says so if the baseline stands for a real system, but also has HMS's own failure detector
    /// and supervisor.
    pub fn baseline_note(&self) -> Option<String> {
        let stack = self.inputs().stack();
        let system =
            stack.systems.last().filter(|_| stack.health.enabled && stack.supervisor.enabled)?;
        Some(format!(
            "The baseline also runs HMS's own failure detector and supervisor, which {system} \
             does not have. For {system} on Kubernetes, start from a stack file with extends = \
             [\"kubernetes\", \"{system}\"]."
        ))
    }

    /// Says so if the cluster is still starting when the measurement begins, since a search would
    /// tune the settings for the errors of that start.
    pub fn start_warning(&self) -> Option<String> {
        self.scenarios().iter().find_map(|inputs| {
            let scenario = inputs.scenario();
            let (service, ready) = plausibility::last_to_start(scenario)?;
            let warmup = scenario.run.warmup;
            let enough = ready.as_secs_f64().ceil() + START_MARGIN_SECONDS;
            (ready >= warmup).then(|| {
                format!(
                    "Errors from the start of the cluster count as if a fault had caused them: \
                     {service} needs up to {:.1} s to be ready, and the measurement begins at \
                     {} s. To tune for the faults alone, set run.running = true or run.warmup = \
                     \"{enough}s\".",
                    ready.as_secs_f64(),
                    warmup.as_secs_f64()
                )
            })
        })
    }

    /// What the search has assumed or left out, where the scenario could say better.
    pub(crate) fn assumptions(&self) -> Vec<String> {
        let scenario = self.inputs().scenario();
        let is_without_proxy = |system: &System| {
            matches!(system, System::Kubernetes | System::Grpc | System::Resilience4j)
        };
        let has_proxy =
            !System::all_named(&self.inputs().stack().systems).iter().all(is_without_proxy);
        let mut notes = Vec::new();
        if has_proxy && scenario.loads.iter().any(|load| load.gateways.is_none()) {
            notes.push(
                "Users are assumed to enter through one gateway pod. State `gateways` of the \
                load if there are more, or 0 if they pass no proxy.",
            );
        }
        if scenario.has_writes() && !self.criteria.allows_duplicates && self.campaign.is_some() {
            notes.push(
                "Writes get no further retries, unless `unconstrained` names `duplicate_writes`.",
            );
        } else if scenario.has_writes() && !self.criteria.allows_duplicates {
            notes.push(
                "Writes get no further retries. Give an operation `idempotent = true` if it is \
                safe to repeat, and reads a `method` or `path` so that a route can match them; or \
                use --allow-duplicate-writes.",
            );
        }
        let hides_status = |service: &Service| {
            service.wire(0).obstacle_under(&self.inputs().stack().systems, Key::RetryErrors.name())
                == Some(Obstacle::GrpcStatus)
        };
        if scenario.services.iter().any(hides_status) {
            notes.push(
                "The proxy cannot retry the errors of gRPC services, which are taken to have the \
                status UNKNOWN. If a service behind Envoy or Istio returns another, state its \
                `error_status`.",
            );
        }
        let lacking =
            note_on_missing_episodes(scenario).into_iter().chain(note_on_placement(self.inputs()));
        if self.is_sliced() {
            notes.push(
                "The verdict and its table are from the whole system. All else, also the shares of \
                 the gain and the stress test, is from slices of it; --full-size does without them.",
            );
        }
        let name = |(id, operation): (ServiceId, usize)| {
            let service = &scenario.services[id.index()];
            format!("{} {}", service.name, service.operations[operation].name)
        };
        let overruled = Vec::from_iter(scenario.overruled_writes().into_iter().map(name));
        let overruled = (!overruled.is_empty()).then(|| {
            format!(
                "These call a write, and count as reads since they have `idempotent = true`: {}.",
                overruled.join(", ")
            )
        });
        notes.into_iter().map(str::to_owned).chain(overruled).chain(lacking).collect()
    }

    /// The writes of users that nginx takes for reads, since it goes by the method.
    fn writes_that_nginx_repeats(&self) -> Vec<String> {
        let is_nginx = System::all_named(&self.inputs().stack().systems).contains(&System::Nginx);
        if !is_nginx || self.criteria.allows_duplicates {
            return Vec::new();
        }
        let scenario = self.inputs().scenario();
        let mut names = Vec::new();
        for (id, operation) in scenario.writes() {
            let service = &scenario.services[id.index()];
            let has_users = scenario.loads.iter().any(|load| load.service == id);
            if has_users && !service.wire(operation).has_unsafe_method() {
                names.push(format!("{} {}", service.name, service.operations[operation].name));
            }
        }
        names
    }

    /// What a search without a recommendation could not reach, and how to include it.
    pub fn next_steps(&self) -> Vec<NextStep> {
        if let Some(campaign) = &self.campaign {
            return crate::plan::stated::next_steps(campaign)
                .into_iter()
                .map(NextStep::Edit)
                .collect();
        }
        let mut steps = Vec::new();
        if !self.left_out.is_empty() {
            let names = self.left_out.iter().map(|name| (*name).to_owned());
            steps.push(NextStep::IncludeGenes(names.collect()));
        }
        let systems = &self.inputs().stack().systems;
        let has = |component: &str| {
            self.left_out.contains(&component)
                || self.genes().iter().any(|gene| gene.setting.component() == component)
        };
        let writes = self.writes_that_nginx_repeats();
        if !has("timeout") && !writes.is_empty() {
            steps.push(NextStep::Edit(format!(
                "Timeouts were out of reach, since nginx would then repeat these writes: {}. Give \
                 an operation `idempotent = true` if it is safe to repeat.",
                writes.join(", ")
            )));
        } else if !has("timeout")
            && System::all_named(&self.inputs().stack().systems).contains(&System::Istio)
        {
            steps.push(NextStep::Edit(
                "Timeouts act on none of these calls: see `protocol` and `gateways`.".to_owned(),
            ));
        } else if !has("timeout") {
            steps.push(NextStep::TryMesh {
                baseline: self.baseline.clone(),
                has_retries: has("retry"),
            });
        }
        if let Some(system) = systems.last().filter(|_| !has("replicas")) {
            steps.push(NextStep::Edit(format!(
                "Replicas and probes were out of reach. On Kubernetes, start from a stack file \
                 with extends = [\"kubernetes\", \"{system}\"]."
            )));
        }
        if !has("health") || !has("supervisor") {
            steps.push(NextStep::TryOwnStack);
        }
        steps.push(NextStep::SearchLonger(2 * self.search_trials));
        steps
    }

    /// What to add to a scenario in which no request fails with the baseline, whose figures these
    /// are.
    pub(crate) fn advice(&self, baseline: &Figures) -> String {
        let advice = if baseline.fallback_rate > 0.0 || baseline.async_error_rate > ASYNC_UNDER_WAY
        {
            "Some calls fail without failing a request: they are optional or asynchronous, or \
             have a fallback response. To optimize them, set an objective for the service that \
             they call:\n\n[[slo]]\nservice = \"NAME\"\nanswered = \"99.9 %\""
                .to_owned()
        } else {
            self.advice_on_faults()
        };
        let detects = baseline.healing.is_some_and(|healing| healing.time_to_detect.is_some());
        let mut parts = Vec::from_iter(self.baseline_note());
        parts.push(advice);
        if detects {
            parts.push(
                "\nTo detect its faults sooner all the same, use --objective time_to_detect."
                    .to_owned(),
            );
        }
        if self.is_sliced() {
            parts.push(
                "\nThat holds on slices of the system. --full-size tries all of it.".to_owned(),
            );
        }
        parts.join("\n")
    }

    fn advice_on_faults(&self) -> String {
        let scenario = self.inputs().scenario();
        if !scenario.faults.is_empty() || scenario.swarm.is_some() || scenario.episodes.is_some() {
            return "Your settings survive its faults. Make them harder (longer, stronger, on all \
                replicas of a service), raise the load, or add a latency objective:\n\n[[slo]]\n\
                latency = \"500ms\""
                .to_owned();
        }
        // The last service of a file is most often a dependency of the others.
        let service =
            toml::Value::from(scenario.services.last().map_or("", |service| service.name.as_str()));
        let quarter =
            (scenario.run.duration.as_nanos() - scenario.run.warmup.as_nanos()) / 4 / 1_000_000;
        let [at, length] = [scenario.run.warmup.as_nanos() / 1_000_000 + quarter, quarter]
            .map(hms_machine::Duration::from_millis);
        format!(
            "The scenario has no faults. Add those that you have seen, such as one replica that \
             returns errors:\n\n[[fault]]\nkind = \"gray\"\nat = \"{at}\"\nfor = \"{length}\"\n\
             errors = 0.5\ntarget = {{ service = {service}, replica = \"random\" }}"
        )
    }
}
