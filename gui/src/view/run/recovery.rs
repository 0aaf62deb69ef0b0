//! The recovery from the faults of a run, in the charts and figures of a search's result.

use hms_inspect::session::{Chronicle, Episode};
use hms_machine::Duration;
use hms_results::plots::Chart;
use hms_search::Faults;
use hms_search::charts::Time;
use hms_trial::Restoration;

/// The times that are shown, in their order.
pub const TIMES: [Time; 2] = [Time::Restore, Time::Detect];

/// How long the faults of a run took to be overcome and detected.
pub struct RunRecovery {
    /// For each of the [`TIMES`], its distribution; `None` if no fault took any.
    pub charts: [Option<Chart>; 2],
    /// The faults by name, after all of them if there are several names.
    pub rows: Vec<RecoveryRow>,
}

/// The times of some faults.
#[derive(Debug, PartialEq)]
pub struct RecoveryRow {
    /// What they are called.
    pub name: String,
    /// For each of the [`TIMES`], how many have ended and their mean; `None` if none has that time.
    pub times: [Option<[String; 2]>; 2],
}

impl RunRecovery {
    /// That of a run with a `label`, whose `settings` name the curves.
    pub(super) fn of(chronicle: &Chronicle, label: &str, settings: &str) -> RunRecovery {
        let faults = faults(chronicle);
        let charts = TIMES.map(|time| time.chart_of_run(label, settings, &faults));

        let mut named = faults.by_name();
        if named.len() > 1 {
            named.insert(0, ("all faults".to_owned(), faults));
        }
        let row = |(name, faults): (String, Faults)| RecoveryRow {
            name,
            times: TIMES.map(|time| time.figures(&faults)),
        };
        RunRecovery { charts, rows: named.into_iter().map(row).collect() }
    }
}

/// The faults that the objectives count.
fn faults(chronicle: &Chronicle) -> Faults {
    let judged = chronicle.episodes.iter().filter(|episode| episode.is_judged);
    let (names, restorations): (Vec<_>, Vec<_>) = judged
        .filter_map(|episode| Some((episode.name.clone(), restoration(chronicle, episode)?)))
        .unzip();

    let mut faults = Faults::default();
    faults.add(Some(chronicle.inputs.seed()), &names, restorations.into_iter());
    faults
}

/// `None` if the run was stored before the time to restore service was measured.
fn restoration(chronicle: &Chronicle, episode: &Episode) -> Option<Restoration> {
    // The table has no first effect of an undetected fault, so its beginning stands for that.
    let rest_of_run = chronicle.end().saturating_since(episode.start);
    let detection = episode.time_to_detect.map_or(rest_of_run, duration);
    let is_to_detect = episode.detection_seconds.is_some();

    let [detecting, deciding, starting] = episode.restore_parts.map(duration);
    Some(Restoration {
        kind: chronicle.schedule.faults.get(episode.fault.index())?.kind.facts().class,
        detection: is_to_detect.then_some(detection),
        is_undetected: is_to_detect && episode.time_to_detect.is_none(),
        time: duration(episode.restore_seconds?),
        is_censored: episode.is_censored,
        detecting,
        deciding,
        starting,
        ..Restoration::default()
    })
}

/// The whole nanoseconds that a table has stored as seconds.
fn duration(seconds: f64) -> Duration {
    Duration::from_nanos((1e9 * seconds).round() as u64)
}

#[cfg(test)]
mod tests {
    use hms_inputs::Inputs;
    use hms_machine::Seed;

    use super::*;

    /// Two hosts crash for good, each with one of the two replicas.
    const SCENARIO: &str = "version = 1\nrun = { duration = '30s', warmup = '2s' }\n\
        cluster.nodes = 2\nservice = [{ name = 'web', replicas = 2 }]\n\
        load = [{ service = 'web', arrivals = '20/s' }]\n\
        [[fault]]\nname = 'first'\nkind = 'crash'\nat = '10s'\nfor = '1h'\ntarget.node = 0\n\
        [[fault]]\nname = 'second'\nkind = 'crash'\nat = '12s'\nfor = '1h'\ntarget.node = 1\n";

    fn inputs(scenario: &str, stack: &str) -> Inputs {
        Inputs::from_edited(scenario, stack, "".as_ref(), Seed(1), Default::default()).unwrap()
    }

    #[test]
    fn faults_that_never_ended_raise_no_curve_and_have_no_time() {
        let inputs = inputs(SCENARIO, "version = 1\nextends = 'off'");
        let chronicle = Chronicle::of(&inputs, inputs.trial().run().unwrap());
        let recovery = RunRecovery::of(&chronicle, "", "off");

        for chart in &recovery.charts {
            let points = &chart.as_ref().unwrap().curves[0].points;
            assert!(points.iter().all(|[_, share]| *share == 0.0), "{points:?}");
            assert_eq!(points.last(), Some(&[20.0, 0.0]));
        }
        let never = Some(["0 of 2", "never"].map(str::to_owned));
        let all = RecoveryRow { name: "all faults".to_owned(), times: [never.clone(), never] };
        assert_eq!(recovery.rows[0], all);
    }

    #[test]
    fn a_run_has_the_times_that_a_search_takes_from_its_trial() {
        let passing = SCENARIO.replacen("for = '1h'", "for = '1s'", 1).replace("'12s'", "'20s'");
        let inputs = inputs(&passing.replace("nodes = 2", "nodes = 3"), "");
        let outcome = inputs.trial().run().unwrap();
        let mut of_search = Faults::default();
        let names = ["first", "second"].map(str::to_owned);
        of_search.add(Some(Seed(1)), &names, outcome.restorations(&inputs.scenario().run).copied());

        assert_eq!(of_search.len(), 2);
        assert_eq!(faults(&Chronicle::of(&inputs, outcome)), of_search);
    }
}
