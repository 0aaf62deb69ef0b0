//! The problems of the benchmark. Their files never change: another one gets a new version.

use hms_inputs::{InputError, Inputs, Texts};
use hms_machine::Seed;
use hms_trial::Detail;

/// A scenario with its baseline.
#[derive(Debug)]
pub struct Problem {
    /// Its name, with its version.
    pub name: &'static str,
    /// The components that may change; none: those of `hms evolve` by default.
    pub(super) genes: &'static [&'static str],
    scenario: &'static str,
    stack: &'static str,
}

macro_rules! file_of {
    ($($part:literal),+) => {
        include_str!(concat!("../../../../../experiments/testbeds/benchmark/problems/", $($part),+))
    };
}

/// All versions of a problem share the baseline of the first.
macro_rules! problem {
    ($name:literal, $version:literal $(, $component:literal)*) => {
        Problem {
            name: concat!($name, "-", $version),
            genes: &[$($component),*],
            scenario: file_of!($name, "-", $version, ".toml"),
            stack: file_of!($name, "-v1.stack.toml"),
        }
    };
}

/// The problems of the benchmark. The search was developed on all but the last six.
pub static PROBLEMS: [Problem; 30] = [
    problem!("stalls", "v2"),
    problem!("gossip", "v2", "swim", "supervisor", "placement"),
    problem!("calls", "v2"),
    problem!("mesh-small", "v1"),
    problem!("mesh-wide", "v1"),
    problem!("haproxy", "v1"),
    problem!("raft", "v2", "health", "coordination", "placement", "supervisor"),
    problem!("hangs", "v2", "supervisor", "checks", "ladder"),
    problem!("overload", "v2"),
    problem!("mesh-medium", "v1"),
    problem!("nginx", "v1"),
    problem!("envoy", "v1"),
    problem!("stack-7", "v1"),
    problem!("stack-8", "v1"),
    problem!("mesh-9", "v1"),
    problem!("haproxy-10", "v1"),
    problem!("nginx-11", "v1"),
    problem!("envoy-12", "v1"),
    problem!("stack-13", "v1"),
    problem!("stack-14", "v1"),
    problem!("mesh-15", "v1"),
    problem!("haproxy-16", "v1"),
    problem!("nginx-17", "v1"),
    problem!("envoy-18", "v1"),
    problem!("stack-19", "v1"),
    problem!("stack-20", "v1"),
    problem!("mesh-21", "v1"),
    problem!("haproxy-22", "v1"),
    problem!("nginx-23", "v1"),
    problem!("envoy-24", "v1"),
];

/// Earlier versions, which run only if they are named. Their clusters are still starting when the
/// measurement begins, so some fail requests without any fault.
static SUPERSEDED: [Problem; 6] = [
    problem!("stalls", "v1"),
    problem!("gossip", "v1", "swim", "supervisor", "placement"),
    problem!("calls", "v1"),
    problem!("raft", "v1", "health", "coordination", "placement", "supervisor"),
    problem!("hangs", "v1", "supervisor", "checks", "ladder"),
    problem!("overload", "v1"),
];

impl Problem {
    /// The [`PROBLEMS`], and then their earlier versions.
    pub fn all() -> impl Iterator<Item = &'static Problem> {
        PROBLEMS.iter().chain(&SUPERSEDED)
    }

    /// The problem with this name.
    ///
    /// # Errors
    /// A message that lists the names.
    pub fn named(name: &str) -> Result<&'static Problem, String> {
        Problem::all().find(|problem| problem.name == name).ok_or_else(|| {
            let names = Vec::from_iter(PROBLEMS.iter().map(|problem| problem.name));
            format!(
                "the benchmark has no problem `{name}`\n  fix: name one of {}",
                names.join(", ")
            )
        })
    }

    pub(crate) fn inputs(&self, seed: Seed) -> Result<Inputs, InputError> {
        let texts = Texts {
            scenario: self.scenario.to_owned(),
            files: Vec::new(),
            stack: self.stack.to_owned(),
        };
        Inputs::from_texts(texts, seed, Detail::Changes)
    }
}
