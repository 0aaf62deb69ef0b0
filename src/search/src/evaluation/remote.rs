//! Trials on other machines. A job holds the texts of its inputs and a result the bits of its
//! values, so workers share no files with the search, and give it the same numbers.

use std::fmt::Debug;

use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_study::trials::Measured;
use hms_trial::Detail;
use serde::{Deserialize, Serialize};

use super::reading::Reading;
use super::size::Size;

/// Machines that run trials.
pub trait Workers: Debug + Send + Sync {
    /// How many trials should be in progress at a time.
    fn slots(&self) -> usize;

    /// Has a worker call [`run_job`], and waits for the result; `None` once `go_on` is false. It is
    /// called from many threads.
    ///
    /// # Errors
    /// Why no worker has finished the job.
    fn run(&self, job: &str, go_on: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String>;
}

#[derive(Serialize, Deserialize)]
struct Job {
    scenario: String,
    files: Vec<(String, String)>,
    stack: String,
    seed: u64,
    #[serde(default)]
    size: Size,
    /// The key under which the search stores the result.
    id: String,
}

type Bits = Result<Vec<Option<u64>>, String>;

/// Runs a job that was given to [`Workers::run`].
///
/// # Errors
/// If this program reads the job differently from the one that wrote it.
pub fn run_job(job: &str) -> Result<String, String> {
    let job: Job = serde_json::from_str(job).map_err(|error| error.to_string())?;
    let files = job.files.into_iter().map(|(name, content)| SideFile { name, content }).collect();
    let texts = Texts { scenario: job.scenario, files, stack: job.stack };
    let inputs = Inputs::from_texts(texts, Seed(job.seed), Detail::Changes)
        .map_err(|error| error.to_string())?;
    if Reading::id(&inputs, job.size) != job.id {
        return Err("the worker reads the inputs differently: install the same version".into());
    }
    let measured = Reading::measure(&inputs, job.size, &|_| true).expect("nothing stops the trial");
    let bits: Bits =
        measured.map(|values| values.into_iter().map(|value| value.map(f64::to_bits)).collect());
    serde_json::to_string(&bits).map_err(|error| error.to_string())
}

/// [`Reading::measure`] on a worker.
pub(super) fn measure(
    workers: &dyn Workers,
    inputs: &Inputs,
    size: Size,
    go_on: &(dyn Fn() -> bool + Sync),
) -> Result<Option<Measured>, String> {
    let job = Job {
        scenario: inputs.scenario_text().to_owned(),
        files: inputs.files().iter().map(|one| (one.name.clone(), one.content.clone())).collect(),
        stack: inputs.stack_text().to_owned(),
        seed: inputs.seed().0,
        size,
        id: Reading::id(inputs, size),
    };
    let job = serde_json::to_string(&job).expect("texts and numbers are JSON");
    let Some(result) = workers.run(&job, go_on)? else { return Ok(None) };
    let bits: Bits = serde_json::from_str(&result).map_err(|error| error.to_string())?;
    Ok(Some(bits.map(|values| values.into_iter().map(|bits| bits.map(f64::from_bits)).collect())))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use hms_results::Build;

    use super::*;
    use crate::search::problem::{TuningError, TuningProblem};
    use crate::search::request::Request;
    use crate::tests::{Bench, CAMPAIGN};
    use crate::tuning::{TuningOptions, tune};
    use crate::{Opening, fixture};

    /// Workers in this process, which fail after a number of jobs.
    #[derive(Debug)]
    struct Mortal(AtomicUsize);

    impl Workers for Mortal {
        fn slots(&self) -> usize {
            3
        }

        fn run(&self, job: &str, _: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String> {
            let left =
                self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1));
            left.map_err(|_| "all workers have died".to_owned())?;
            run_job(job).map(Some)
        }
    }

    #[test]
    fn workers_run_all_trials_of_a_campaign_also_those_of_its_presets() {
        let bench = Bench::new(
            &CAMPAIGN
                .replace("presets = []", "presets = ['hedging.toml']")
                .replace("generations = 3", "generations = 1"),
        );
        std::fs::write(bench.path("hedging.toml"), "hedge.enabled = true").unwrap();
        let here = bench.search(&[]);
        let workers = Mortal((here.trials_run as usize).into());
        let options = TuningOptions {
            out: &bench.path("there"),
            opening: Opening::New,
            jobs: 1,
            workers: Some(&workers),
            time: None,
            build: &Build::default(),
            watch: &|_| true,
            show: &|_| {},
        };
        let there = tune(&TuningProblem::of_campaign(&bench.campaign(), false).unwrap(), &options);
        assert_eq!(here.to_json(), there.unwrap().to_json());
        assert_eq!(workers.0.into_inner(), 0);
    }

    #[test]
    fn a_search_whose_workers_die_resumes_and_ends_as_on_one_machine() {
        let scenario = fixture::SCENARIO.replace("[[service]]", "[[service]]\nerrors = 0.3");
        let request = Request { trials: Some(1), no_stress: true, ..Request::default() };
        let problem =
            TuningProblem::new(&fixture::inputs_of(&scenario, 1), "default", &request).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let search = |name: &str, opening, workers: Option<&dyn Workers>| {
            let options = TuningOptions {
                out: &folder.path().join(name),
                opening,
                jobs: 1,
                workers,
                time: None,
                build: &Build::default(),
                watch: &|_| true,
                show: &|_| {},
            };
            tune(&problem, &options)
        };
        let here = search("here", Opening::New, None).unwrap();
        let died = search("there", Opening::New, Some(&Mortal(22.into())));
        assert!(matches!(died, Err(TuningError::Workers(_))), "{died:?}");
        let there = search("there", Opening::Resume, Some(&Mortal(usize::MAX.into()))).unwrap();
        assert_eq!(here.to_json(), there.to_json());
        assert_eq!(
            there.trials_run,
            here.trials_run - 20,
            "two jobs have checked that something fails"
        );
    }
}
