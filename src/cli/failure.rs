//! The ways in which a command can fail, with their exit codes.

use std::fmt;

use hms_inputs::InputError;
use hms_inputs::files::FileError;
use hms_results::ResultsError;
use hms_results::export::ExportError;
use hms_study::campaign::SweepError;
use hms_study::campaign::distributed::PlanError;

/// Why a command did not succeed. The exit codes are part of the interface; scripts rely on them.
#[derive(Debug)]
pub enum Failure {
    /// 1: it did not work, or a check failed.
    Failed(String),
    /// 2: the input is wrong: a flag, a file, a value.
    Invalid(String),
    /// 5: runs are missing.
    Incomplete(String),
    /// 6: two runs that should be equal are not.
    Determinism(String),
    /// 7: a target is missed.
    Missed(String),
    /// 100: some trials of a campaign failed.
    TrialsFailed(String),
    /// 130: Ctrl-C.
    Interrupted(String),
}

impl Failure {
    /// The exit code.
    pub fn code(&self) -> u8 {
        match self {
            Failure::Failed(_) => 1,
            Failure::Invalid(_) => 2,
            Failure::Incomplete(_) => 5,
            Failure::Determinism(_) => 6,
            Failure::Missed(_) => 7,
            Failure::TrialsFailed(_) => 100,
            Failure::Interrupted(_) => 130,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Failure::Failed(message)
        | Failure::Invalid(message)
        | Failure::Incomplete(message)
        | Failure::Determinism(message)
        | Failure::Missed(message)
        | Failure::TrialsFailed(message)
        | Failure::Interrupted(message)) = self;
        f.write_str(message)
    }
}

/// Scenario, stack or their files are wrong. If data are missing, the comments of the scenario say
/// how to get them.
impl From<InputError> for Failure {
    fn from(error: InputError) -> Self {
        let mut message = error.to_string();
        if let InputError::Wrong { text, .. } = &error
            && message.contains("cannot read")
        {
            let imports = text
                .lines()
                .filter_map(|line| line.strip_prefix('#'))
                .filter(|line| line.contains("hms dataset import"));
            for import in imports {
                message += &format!(
                    "\nFirst import the data (`hms dataset list` shows where originals are looked \
                     for):\n  {}",
                    import.trim()
                );
            }
        }
        Failure::Invalid(message)
    }
}

/// A file cannot be written.
impl From<FileError> for Failure {
    fn from(error: FileError) -> Self {
        Failure::Failed(error.to_string())
    }
}

/// An occupied folder is invalid input; all other errors are failures of the disk.
impl From<ExportError> for Failure {
    fn from(error: ExportError) -> Self {
        match error {
            ExportError::Results(error) => error.into(),
            ExportError::Write(_) | ExportError::Format(_) => Failure::Failed(error.to_string()),
        }
    }
}

impl From<ResultsError> for Failure {
    fn from(error: ResultsError) -> Self {
        match error {
            ResultsError::NotFound { .. }
            | ResultsError::NoManifest { .. }
            | ResultsError::NoTable { .. }
            | ResultsError::Occupied { .. }
            | ResultsError::MountPoint { .. }
            | ResultsError::Unwritable { .. } => Failure::Invalid(error.to_string()),
            ResultsError::BadManifest { .. }
            | ResultsError::Version { .. }
            | ResultsError::Missing { .. }
            | ResultsError::Damaged { .. }
            | ResultsError::Changed { .. }
            | ResultsError::Table { .. }
            | ResultsError::Io { .. } => Failure::Failed(error.to_string()),
        }
    }
}

/// An occupied folder is invalid input; all other errors are failures of the disk.
impl From<SweepError> for Failure {
    fn from(error: SweepError) -> Self {
        match error {
            SweepError::Changed { .. } | SweepError::Busy { .. } | SweepError::Occupied { .. } => {
                Failure::Invalid(error.to_string())
            }
            SweepError::Damaged { .. } | SweepError::Threads(_) => {
                Failure::Failed(error.to_string())
            }
            SweepError::Results(error) => error.into(),
        }
    }
}

impl From<PlanError> for Failure {
    fn from(error: PlanError) -> Self {
        match error {
            PlanError::NoPlan(_)
            | PlanError::Occupied(_)
            | PlanError::Version { .. }
            | PlanError::Invalid { .. } => Failure::Invalid(error.to_string()),
            PlanError::Incomplete { .. } => Failure::Incomplete(error.to_string()),
            PlanError::Conflict(_) => Failure::Determinism(error.to_string()),
            PlanError::Io { .. } => Failure::Failed(error.to_string()),
            PlanError::Sweep(error) => error.into(),
        }
    }
}
