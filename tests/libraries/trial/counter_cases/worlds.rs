//! Reads `worlds.toml`, and makes scenarios of it.

use std::collections::BTreeMap;

use hms_settings::CounterCase;
use serde::Deserialize;

/// The content of `worlds.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Worlds {
    faults: BTreeMap<String, Vec<String>>,
    world: BTreeMap<String, World>,
    bench: Vec<Bench>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct World {
    seconds: u32,
    scenario: String,
}

/// A stack in which some settings act, and the worlds in which they are tried.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Bench {
    settings: Vec<String>,
    pub(super) stack: String,
    #[serde(default)]
    pub(super) changes: String,
    pub(super) worlds: Vec<String>,
}

impl Worlds {
    /// The benches that name a setting or its component.
    pub(super) fn benches(&self, setting: &str) -> impl Iterator<Item = &Bench> {
        let component = setting.split('.').next().unwrap();
        self.bench.iter().filter(move |bench| {
            bench.settings.iter().any(|name| name == setting || name == component)
        })
    }

    /// The fault rules of a case, at each of its strengths.
    pub(super) fn faults(&self, case: CounterCase) -> &[String] {
        &self.faults[&format!("{case:?}")]
    }

    /// The text of a world's scenario with these fault rules.
    pub(super) fn scenario(&self, world: &str, faults: &str) -> String {
        let World { seconds, scenario } = &self.world[world];
        let is_drain = faults.contains("drain =");
        let scenario = scenario.replace("DRAINS", if is_drain { faults } else { "" });
        let rules = if is_drain { "" } else { faults };
        let faults = rules
            .replace("LASTING", &format!("at = '10s', for = '{}s'", (seconds - 10) / 2))
            .replace("REPLICA", "target = { service = 'api', replica = 0 }")
            .replace("SERVICE", "target.service = 'api'")
            .replace("HOST", "target.node = 0");
        format!(
            "version = 1
            run = {{ duration = '{seconds}s', warmup = '8s', running = true }}
            fault = [{faults}]
            {scenario}"
        )
    }
}
