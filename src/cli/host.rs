//! What the Python package adds to the command: object stores and Ray, which the standalone binary
//! does not link.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::{env, io};

use hms_search::Workers;
use hms_study::campaign::distributed::Store;

use crate::failure::Failure;

/// The interpreter in which the command runs.
pub struct Host {
    /// The interpreter's program.
    pub python: PathBuf,
    /// The folder in which the package's programs are installed.
    pub scripts: PathBuf,
    /// Opens the object store at a URL.
    pub store: fn(url: &str) -> Result<Box<dyn Store>, Failure>,
    /// Runs the missing batches of a plan on a Ray cluster.
    pub ray: fn(&RayJob<'_>) -> Result<(), Failure>,
    /// Connects to a Ray cluster for the trials of a search, until the workers are dropped.
    pub ray_workers: fn(RayCluster<'_>) -> Result<Arc<dyn Workers>, Failure>,
}

/// The Ray cluster of a search.
#[derive(Clone, Copy, Debug)]
pub struct RayCluster<'a> {
    /// Its address; `None` starts Ray on this machine.
    pub address: Option<&'a str>,
    /// Cores of a Ray that is started; `None`: all.
    pub cores: Option<u16>,
}

/// A plan to run on Ray.
#[derive(Clone, Copy, Debug)]
pub struct RayJob<'a> {
    /// Path or URL of the plan.
    pub plan: &'a Path,
    /// Address of the cluster; `None` starts Ray on this machine.
    pub address: Option<&'a str>,
    /// Cores of a Ray that is started; `None`: all.
    pub cores: Option<u16>,
    /// How often a batch whose worker has died is retried.
    pub retries: u16,
}

pub(crate) static HOST: OnceLock<Host> = OnceLock::new();

/// The host, for something that needs this extra of the package.
pub(crate) fn needed(what: &str, extra: &str) -> Result<&'static Host, Failure> {
    let help =
        format!("install the wheel with its extra [{extra}], and use its `hms` (docs/python.md)");
    HOST.get().ok_or_else(|| Failure::Invalid(format!("{what} needs the Python package: {help}")))
}

/// This command as another process.
pub(crate) fn command() -> io::Result<Command> {
    let Some(host) = HOST.get() else { return env::current_exe().map(Command::new) };
    let mut command = Command::new(&host.python);
    // `-m` looks for the package in the working folder first.
    command.args(["-m", "hms"]).current_dir(&host.scripts);
    Ok(command)
}

/// The folder in which this command is installed.
pub(crate) fn folder() -> Option<PathBuf> {
    HOST.get()
        .map(|host| host.scripts.clone())
        .or_else(|| Some(env::current_exe().ok()?.parent()?.to_owned()))
}
