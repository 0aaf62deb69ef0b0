//! Impact analysis: which components a change concerns, and what it takes to apply it.

use hms_machine::change::{Document, RELEASE};
use hms_machine::sorted::SortedSet;
use hms_rollout::History;
use hms_rollout::Version;

use super::RolloutConfiguration;
use super::fleet::Fleet;

fn component(name: &str) -> &str {
    name.split_once('.').map_or(name, |(component, _)| component)
}

/// The parameters that differ between two versions.
#[derive(Clone, Debug)]
pub(super) struct Impact {
    old: Document,
    pub(super) new: Document,
}

impl Impact {
    pub(super) fn between(history: &History, from: Version, to: Version) -> Impact {
        let complete = |version| {
            history
                .schema()
                .complete(&history.get(version).expect("versions in use are kept").values)
        };
        let (old, mut new) = (complete(from), complete(to));
        new.retain(|name, value| old[name] != *value);
        Impact { old, new }
    }

    /// Only a release needs new processes. All other parameters belong to the stack.
    pub(super) fn restarts(&self) -> bool {
        self.new.contains_key(RELEASE)
    }

    /// The differences, and the cost of rolling them out.
    pub(super) fn describe(&self, fleet: &Fleet, configuration: &RolloutConfiguration) -> String {
        let differences: Vec<_> = self
            .new
            .iter()
            .map(|(name, new)| format!("{name} {} → {new}", self.old[name]))
            .collect();
        let components: SortedSet<_> = self.new.keys().map(|name| component(name)).collect();
        let waves = if configuration.staged {
            fleet.waves(configuration.pause, |_| true)
        } else {
            Vec::new()
        };
        let agents: usize = fleet.nodes().map(|node| fleet.services(node).len()).sum();
        let baselines: usize = waves
            .iter()
            .flat_map(|wave| &wave.baseline)
            .map(|host| fleet.services(*host).len())
            .sum();
        let watches = u64::from(configuration.staged) + u64::from(!waves.is_empty());
        format!(
            "{}; concerns {} on {} nodes with {agents} agents; {} restarts, {} waves, at least {}",
            differences.join(", "),
            Vec::from_iter(components).join(", "),
            fleet.nodes().count(),
            if self.restarts() { agents + baselines } else { 0 },
            waves.len(),
            configuration.pause * waves.len() as u64 + configuration.watch * watches,
        )
    }
}
