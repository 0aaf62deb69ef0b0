//! Asks a script for a decision, and checks what it returns. It has all times in seconds.

use hms_machine::control::{Action, DEFAULT_PERIOD, Observation};
use hms_machine::{AgentId, Duration, Rung};
use rhai::{Array, Dynamic, Map};

use crate::control;
use crate::value::{SECONDS_MAX, time};
use crate::{
    Asker, Call, Decision, Failure, Heartbeat, Recovery, Replica, Script, ScriptError, State,
};

/// The shortest wait of a recovery. Without one, a script could stop the clock.
const WAIT_MIN: Duration = Duration::from_millis(10);

impl Script {
    /// How long the sender of a heartbeat may now be silent.
    ///
    /// # Errors
    /// If the function fails, or returns no such time.
    pub fn suspect_after(
        &self,
        heartbeat: &Heartbeat,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<Duration, ScriptError> {
        let fields = map([
            ("now", heartbeat.now.as_secs_f64().into()),
            ("host", (heartbeat.host.index() as i64).into()),
            ("sequence", (heartbeat.sequence as i64).into()),
            ("period", heartbeat.period.as_secs_f64().into()),
            ("interval", heartbeat.interval.as_secs_f64().into()),
            ("rebooted", heartbeat.rebooted.into()),
            ("late", heartbeat.late.into()),
        ]);
        let result = self.call(Decision::Suspect, fields, state, asker)?;
        time(&result).ok_or_else(|| {
            let expected = format!("seconds from 0 to {SECONDS_MAX}");
            self.wrong_result(Decision::Suspect, &result, &expected)
        })
    }

    /// The action for a replica that has failed.
    ///
    /// # Errors
    /// If the function fails, or returns none of the possible actions.
    pub fn recover(
        &self,
        failure: &Failure<'_>,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<Recovery, ScriptError> {
        let names = Vec::from_iter(failure.actions.iter().map(|action| action.name()));
        let fields = map([
            ("now", failure.now.as_secs_f64().into()),
            ("replica", (failure.replica.index() as i64).into()),
            ("cause", failure.cause.name().into()),
            ("previous", failure.previous.map_or("", Rung::name).into()),
            ("actions", Array::from_iter(names.iter().map(|name| (*name).into())).into()),
            ("postponed", failure.postponed.into()),
            ("suggested", failure.suggested.name().into()),
        ]);
        let result = self.call(Decision::Recover, fields, state, asker)?;
        if let Some(wait) = time(&result) {
            return Ok(Recovery { rung: Rung::Retry, wait: Some(wait.max(WAIT_MIN)) });
        }

        let chosen = result.to_string();
        let rung = failure.actions.iter().copied().find(|action| action.name() == chosen);
        rung.map(|rung| Recovery { rung, wait: None }).ok_or_else(|| {
            let expected = format!(
                "one of its `actions`, which are now {}, or the seconds to wait",
                names.join(", ")
            );
            self.wrong_result(Decision::Recover, &result, &expected)
        })
    }

    /// The replica for an attempt.
    ///
    /// # Errors
    /// If the function fails, or returns none of the replicas.
    pub fn route(
        &self,
        call: &Call<'_>,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<AgentId, ScriptError> {
        let fields = map([
            ("now", call.now.as_secs_f64().into()),
            ("retry", call.retry.into()),
            ("replicas", Array::from_iter(call.replicas.iter().copied().map(Dynamic::from)).into()),
        ]);
        let result = self.call(Decision::Route, fields, state, asker)?;
        let Some(chosen) = result.read_lock::<Replica>().map(|replica| replica.id) else {
            return Err(self.wrong_result(Decision::Route, &result, "one of its `replicas`"));
        };
        if call.replicas.iter().all(|replica| replica.id != chosen) {
            let cause =
                "returned a replica of an earlier call: return one of its present `replicas`";
            return Err(self.mistake_of(Decision::Route, cause));
        }
        Ok(chosen)
    }

    /// The time between two calls of `control`; `None` without that function.
    pub fn period(&self) -> Option<Duration> {
        // The first call reports a period that cannot be.
        let period = || control::period_of(self.constants()).unwrap_or(DEFAULT_PERIOD);
        self.takes(Decision::Control).then(period)
    }

    /// The actions at the end of a period, each with the line that has asked for it. `names` are
    /// those of the services.
    ///
    /// # Errors
    /// If the function fails.
    pub fn control<'a>(
        &self,
        observation: &Observation,
        names: impl Iterator<Item = &'a str>,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<Vec<(usize, Action)>, ScriptError> {
        let fields = map([
            ("now", observation.at.as_secs_f64().into()),
            ("period", observation.period.as_secs_f64().into()),
            ("services", control::services(observation, names)),
        ]);
        let (result, actions) =
            control::with_actions(|| self.call(Decision::Control, fields, state, asker));
        result.map(|_| actions)
    }

    pub(crate) fn wrong_result(
        &self,
        decision: Decision,
        result: &Dynamic,
        expected: &str,
    ) -> ScriptError {
        let shown = if result.is_unit() { "nothing".to_owned() } else { format!("{result:?}") };
        self.mistake_of(decision, &format!("returned {shown:.80}: return {expected}"))
    }
}

pub(crate) fn map<const N: usize>(fields: [(&str, Dynamic); N]) -> Map {
    let mut map = Map::new();
    map.extend(fields.map(|(name, value)| (name.into(), value)));
    map
}
