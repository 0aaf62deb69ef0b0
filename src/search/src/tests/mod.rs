//! What holds for searches of stack configurations.

mod algorithms;
mod analysis;
mod broken;
mod budget;
mod changing;
mod decoding;
mod gate;
mod goals;
mod operators;
mod policies;
mod pooling;
mod reference;
pub(crate) mod searching;
mod verdicts;
mod workers;

use std::path::PathBuf;

use tempfile::TempDir;

use crate::campaign::{SearchCampaign, load};
use crate::fixture;

/// A campaign on a small scenario.
pub(crate) const CAMPAIGN: &str = r#"version = 1
name = "small"
scenarios = ["small.toml"]
genes = ["health", "retry"]
objectives = ["cost"]
constraints = ["overhead_cpu <= 0.5"]
presets = []

[cost]
availability = 10
detection_p99 = 1

[search]
population = 6
generations = 3

[seeds]
most = 4
validation = 2
held_out = 4
"#;

/// A folder with the small scenario and a campaign.
pub(crate) struct Bench {
    pub(crate) folder: TempDir,
}

impl Bench {
    pub(crate) fn new(campaign: &str) -> Bench {
        let folder = tempfile::tempdir().unwrap();
        // A search runs hundreds of trials, so each is short and has few requests.
        let small = fixture::SCENARIO.replace("\"20s\"", "\"16s\"").replace("50/s", "15/s");
        std::fs::write(folder.path().join("small.toml"), small).unwrap();
        std::fs::write(folder.path().join("campaign.toml"), campaign).unwrap();
        Bench { folder }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn plan(&self) -> crate::SearchPlan {
        crate::SearchPlan::of_campaign(&self.campaign(), false).unwrap()
    }

    pub(crate) fn campaign(&self) -> SearchCampaign {
        load(&self.path("campaign.toml")).unwrap_or_else(|error| panic!("{error}"))
    }
}
