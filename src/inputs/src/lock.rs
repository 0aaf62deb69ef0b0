//! Keeps two processes from writing to the same folder or log.
//!
//! The lock is that of the operating system (`flock`, `LockFileEx`), which ends with its process.
//! Some shared file systems have none, such as Lustre without its `flock` option. There, a process
//! writes a *claim*, a file beside the lock file, and then looks for the claims of others. Of two
//! processes at least one sees the other, so at most one continues.
//!
//! A killed process leaves its claim. On the same Linux machine that is noticed at once. Elsewhere
//! a claim expires when it has not been renewed for [`EXPIRY`], so a process that is suspended for
//! longer is not protected from other machines.
//!
//! Claims are tested with a `flock` that fails, not on Lustre.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

use tempfile::TempPath;

/// How often a claim is renewed.
const RENEWAL: Duration = Duration::from_secs(5);
/// Age at which a claim expires. NFS clients may show a time of modification that is 60 seconds
/// old.
const EXPIRY: Duration = Duration::from_secs(120);

/// An exclusive lock, held until it is dropped.
#[derive(Debug)]
pub struct Lock {
    _file: File,
    _claim: Option<Claim>,
}

impl Lock {
    /// Locks the file at `path`, which is created if necessary; `None` if another process holds it.
    pub fn try_take(path: &Path) -> io::Result<Option<Lock>> {
        // Windows cannot lock a file that is open only for appending.
        let file =
            File::options().read(true).write(true).create(true).truncate(false).open(path)?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Lock { _file: file, _claim: None })),
            Err(TryLockError::WouldBlock) => Ok(None),
            // File systems differ in how they say that they have no locks: ENOSYS, ENOLCK,
            // EOPNOTSUPP, EINVAL.
            Err(TryLockError::Error(_)) => {
                Ok(Claim::try_take(path)?.map(|claim| Lock { _file: file, _claim: Some(claim) }))
            }
        }
    }
}

/// A file that says that this process holds a lock, and the thread that renews it.
#[derive(Debug)]
struct Claim {
    stop: Sender<()>,
    renewer: Option<JoinHandle<()>>,
    _path: TempPath,
}

impl Claim {
    fn try_take(lock: &Path) -> io::Result<Option<Claim>> {
        let folder =
            lock.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let prefix = format!("{}.claim-", lock.file_name().unwrap_or_default().to_string_lossy());
        let created = tempfile::Builder::new()
            .prefix(&prefix)
            .rand_bytes(12)
            .make_in(folder, |path| File::create_new(path))?;
        let (mut file, path) = created.into_parts();
        let owner =
            Owner::this_process().map_or_else(|| "unknown\n".to_owned(), |owner| owner.to_text());
        file.write_all(owner.as_bytes())?;
        file.sync_all()?;
        // Ages are measured by the clock of the file system, which this machine's may not agree
        // with.
        let now = file.metadata()?.modified()?;
        for other in claims(folder, &prefix)?
            .into_iter()
            .filter(|other| other.file_name() != path.file_name())
        {
            match is_held(&other, now) {
                Ok(true) => return Ok(None),
                // An expired claim that cannot be removed is passed over again next time.
                Ok(false) => drop(fs::remove_file(&other)),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        let (stop, stopped) = mpsc::channel();
        let renewer = thread::Builder::new().name("lock".to_owned()).spawn(move || {
            while stopped.recv_timeout(RENEWAL) == Err(RecvTimeoutError::Timeout) {
                // A failure is tried again at the next renewal.
                let _ = renew(&mut file, &owner);
            }
        })?;
        Ok(Some(Claim { stop, renewer: Some(renewer), _path: path }))
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        // The file is closed before it is removed, or NFS would leave a hidden copy.
        let _ = self.stop.send(());
        let _ = self.renewer.take().map(JoinHandle::join);
    }
}

/// Writes the claim again, so that the file system gives it a new time.
fn renew(file: &mut File, owner: &str) -> io::Result<()> {
    io::Seek::rewind(file)?;
    file.write_all(owner.as_bytes())?;
    file.sync_all()
}

fn claims(folder: &Path, prefix: &str) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(prefix) {
            found.push(entry.path());
        }
    }
    Ok(found)
}

/// Whether the process that wrote a claim may still be running.
fn is_held(claim: &Path, now: SystemTime) -> io::Result<bool> {
    if let Some(is_running) =
        Owner::parse(&fs::read_to_string(claim)?).and_then(|owner| owner.is_running())
    {
        return Ok(is_running);
    }
    Ok(now.duration_since(fs::metadata(claim)?.modified()?).unwrap_or_default() < EXPIRY)
}

/// A process of a Linux machine.
#[derive(Debug)]
struct Owner {
    /// The boot, the user and the namespace of process ids. Processes that share these see each
    /// other.
    machine: String,
    id: u32,
    /// Tells it from a later process with the same id.
    started: u64,
}

impl Owner {
    /// `None` without Linux's `/proc`.
    fn this_process() -> Option<Owner> {
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        let namespace = fs::read_link("/proc/self/ns/pid").ok()?;
        let status = fs::read_to_string("/proc/self/status").ok()?;
        let user =
            status.lines().find_map(|line| line.strip_prefix("Uid:")?.split_whitespace().next())?;
        let id = std::process::id();
        Some(Owner {
            machine: format!("{}/{user}/{}", boot.trim(), namespace.display()),
            id,
            started: start_time(id)?,
        })
    }

    fn to_text(&self) -> String {
        format!("{} {} {}\n", self.machine, self.id, self.started)
    }

    /// `None` also for a text that is not completely written yet.
    fn parse(text: &str) -> Option<Owner> {
        let mut words = text.strip_suffix('\n')?.split(' ');
        Some(Owner {
            machine: words.next()?.to_owned(),
            id: words.next()?.parse().ok()?,
            started: words.next()?.parse().ok()?,
        })
    }

    /// `None` if this process cannot see it.
    fn is_running(&self) -> Option<bool> {
        (Owner::this_process()?.machine == self.machine)
            .then(|| start_time(self.id) == Some(self.started))
    }
}

/// When a process started, in clock ticks since the boot (field 22 of `/proc/PID/stat`); `None` if
/// it has ended.
fn start_time(id: u32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
    // The name of the program, in parentheses, may contain spaces. The state follows it.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    if fields.next()? == "Z" {
        return None;
    }
    fields.nth(18)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_held_by_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let first = Lock::try_take(&path).unwrap();
        assert!(first.is_some() && Lock::try_take(&path).unwrap().is_none());
    }

    #[test]
    fn a_claim_is_held_by_one_and_leaves_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let first = Claim::try_take(&path).unwrap();
        assert!(first.is_some() && Claim::try_take(&path).unwrap().is_none());
        assert!(Claim::try_take(&folder.path().join("other")).unwrap().is_some());
        drop(first);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        assert!(Claim::try_take(&path).unwrap().is_some());
    }

    #[test]
    fn the_claim_of_another_machine_holds_as_long_as_it_is_renewed() {
        let folder = tempfile::tempdir().unwrap();
        let (path, other) = (folder.path().join("lock"), folder.path().join("lock.claim-other"));
        let mut file = File::create(&other).unwrap();
        let long_ago = SystemTime::now() - 2 * EXPIRY;
        file.set_modified(long_ago).unwrap();
        renew(&mut file, "elsewhere 7 100\n").unwrap();
        assert!(Claim::try_take(&path).unwrap().is_none());
        file.set_modified(long_ago).unwrap();
        drop(file);
        assert!(Claim::try_take(&path).unwrap().is_some() && !other.exists());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn the_claim_of_this_machine_holds_as_long_as_its_process_runs() {
        let folder = tempfile::tempdir().unwrap();
        let (path, other) = (folder.path().join("lock"), folder.path().join("lock.claim-other"));
        let running = Owner::this_process().unwrap();
        fs::write(&other, running.to_text()).unwrap();
        File::options()
            .write(true)
            .open(&other)
            .unwrap()
            .set_modified(SystemTime::now() - 2 * EXPIRY)
            .unwrap();
        assert!(Claim::try_take(&path).unwrap().is_none());
        fs::write(&other, Owner { started: running.started + 1, ..running }.to_text()).unwrap();
        assert!(Claim::try_take(&path).unwrap().is_some());
    }
}
