//! The time that the owner's probes and checks allow a service. Calm traces show neither a start nor
//! a bad day, so this is the only evidence of how slow it can be.

use hms_machine::Duration;

use super::join::Joined;
use super::text::{self, Toml};
use crate::settings::{Scope, Value};

/// The defaults of a probe in Kubernetes, in s and in probes.
const PERIOD: u64 = 10;
const TIMEOUT: u64 = 1;
const FAILURE_THRESHOLD: u64 = 3;

/// What the settings of one service allow.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Allowances {
    /// For a start; `None` if no probe ends one.
    pub(super) start: Option<Duration>,
    /// For the response to a check, if that is more than by default.
    check: Option<Duration>,
}

impl Allowances {
    pub(super) fn of(joined: &Joined<'_>, service: &str) -> Allowances {
        let calls = Scope::Calls { from: None, to: Some(service.to_owned()), operation: None };
        let scopes = [Scope::Service(service.to_owned()), calls, Scope::Stack];
        let values = Values { joined, scopes };
        // A startup probe holds the liveness probe back.
        let killer = ["startup", "liveness"].into_iter().find(|probe| values.has_probe(probe));
        let probes = ["readiness", "liveness"].into_iter().filter(|probe| values.has_probe(probe));
        let of_probes = probes
            .map(|probe| Duration::from_secs(values.number(probe, "timeout_seconds", TIMEOUT)));
        let of_proxy = match values.get("active_check.timeout") {
            Some(Value::Duration(timeout)) => Some(*timeout),
            _ => None,
        };
        Allowances {
            start: killer.map(|probe| values.time_to_start(probe)),
            check: of_probes
                .chain(of_proxy)
                .max()
                .filter(|time| *time > Duration::from_secs(TIMEOUT)),
        }
    }

    /// Without manifests, no probe of the owner's bounds a start.
    pub(super) fn write(&self, out: &mut Toml, has_workloads: bool) {
        if let Some(time) = self.start.filter(|_| has_workloads) {
            out.set_with("slowest_start", text::duration(time), "assumed: what its probes allow");
        }
        if let Some(time) = self.check {
            out.set_with(
                "slowest_check",
                text::duration(time),
                "assumed: the timeout of its checks",
            );
        }
    }
}

/// The settings of a service, by scopes from the narrowest on.
struct Values<'a> {
    joined: &'a Joined<'a>,
    scopes: [Scope; 3],
}

impl Values<'_> {
    fn get(&self, key: &str) -> Option<&Value> {
        self.scopes.iter().find_map(|wanted| {
            let (_, settings) = self.joined.scopes.iter().find(|(scope, _)| scope == wanted)?;
            Some(&settings.get(key)?.value)
        })
    }

    /// Only the startup probe is off unless it is stated.
    fn has_probe(&self, probe: &str) -> bool {
        let stated = self.get(&format!("probes.{probe}"));
        stated.map_or(probe != "startup", |value| *value == Value::Switch(true))
    }

    fn number(&self, probe: &str, field: &str, default: u64) -> u64 {
        match self.get(&format!("probes.{probe}_{field}")) {
            Some(Value::Integer(number)) => u64::from(*number),
            _ => default,
        }
    }

    fn time_to_start(&self, probe: &str) -> Duration {
        let tolerated =
            self.number(probe, "failure_threshold", FAILURE_THRESHOLD).saturating_sub(1);
        let delay = self.number(probe, "initial_delay_seconds", 0);
        Duration::from_secs(
            (delay + tolerated * self.number(probe, "period_seconds", PERIOD)).max(1),
        )
    }
}
