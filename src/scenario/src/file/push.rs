//! The keys of a fault of the kind `push`.

use std::collections::BTreeMap;

use hms_machine::listed;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

listed! {
    /// What is wrong with a push. The stack is not told.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
    #[serde(rename_all = "snake_case")]
    #[schemars(rename = "flaw")]
    pub enum Flaw {
        /// `set` has a value that is not valid.
        OutOfRange = "out_of_range",
        /// Valid but harmful: the values of `set`, or without it a release with `factor` and
        /// `errors`.
        Toxic = "toxic",
        /// The change never reaches the hosts of `target`.
        Partial = "partial",
        /// The hosts of `target` have older software that misreads the release: their replicas
        /// start, and fail every request.
        SchemaSkew = "schema_skew",
        /// Replicas crash when they load the release.
        CrashOnLoad = "crash_on_load",
        /// A release whose `factor` and `errors` begin when a replica has run for the time `after`.
        SlowPoison = "slow_poison",
        /// The change was made for an earlier version, and arrives after a newer one.
        StalePlan = "stale_plan",
        /// A clean-up removes the version that is being rolled out, or else the one in use.
        CleanUp = "clean_up",
        /// A well-formed document without content replaces the present one.
        Blank = "blank",
        /// A sound release for which all hosts are told to restart at once.
        RestartHerd = "restart_herd",
    }
}

/// Values by the names of parameters, or tables of them by component.
pub type PushValues = BTreeMap<String, serde_json::Value>;
