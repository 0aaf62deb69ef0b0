//! A finished folder of results as one zip archive, whatever made it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader};
use std::path::Path;

use hms_inputs::files::partial_beside;
use hms_results::is_within;
use zip::{ZipArchive, ZipWriter};

use super::PlanError;
use super::shard::{add, entry};
use super::store::put_in_place;

/// The file that has the BLAKE3 digest of every other one, by name. A bundle of a plan lacks it.
const DIGESTS: &str = "bundle-digests.json";

/// Packs all files of a folder but hidden ones and links. The same files give the same bytes.
/// Returns their number.
///
/// # Errors
/// [`PlanError`]; no file is left then.
pub fn pack_results(folder: &Path, out: &Path) -> Result<usize, PlanError> {
    let mut names = Vec::new();
    list(folder, "", &mut names).map_err(PlanError::io("read", folder.display().to_string()))?;
    names.sort();

    let failed = |error: io::Error| PlanError::io("write", out.display().to_string())(error);
    let mut archive = ZipWriter::new(partial_beside(out).map_err(failed)?);
    let mut digests = BTreeMap::new();
    for name in &names {
        let path = folder.join(name);
        let bytes = File::open(&path).and_then(super::store::read_limited);
        let bytes = bytes.map_err(PlanError::io("read", path.display().to_string()))?;
        digests.insert(name, blake3::hash(&bytes).to_string());
        add(&mut archive, name, &bytes).map_err(failed)?;
    }
    let digests = serde_json::to_vec_pretty(&digests).expect("texts are JSON");
    add(&mut archive, DIGESTS, &digests).map_err(failed)?;

    let partial = archive.finish().map_err(|error| failed(error.into()))?;
    if put_in_place(partial, out).map_err(failed)? { Ok(names.len()) } else { Err(taken(out)) }
}

fn list(folder: &Path, prefix: &str, names: &mut Vec<String>) -> io::Result<()> {
    for found in fs::read_dir(folder)? {
        let found = found?;
        let own = found.file_name().to_string_lossy().into_owned();
        let (name, kind) = (format!("{prefix}{own}"), found.file_type()?);
        if own.starts_with('.') || name == DIGESTS {
            continue;
        }
        if kind.is_dir() {
            list(&found.path(), &format!("{name}/"), names)?;
        } else if kind.is_file() {
            names.push(name);
        }
    }
    Ok(())
}

fn taken(out: &Path) -> PlanError {
    PlanError::invalid(out.display().to_string(), "Choose another name with --out")(
        "it exists".to_owned(),
    )
}

/// Checks and unpacks what [`pack_results`] has made, into a new folder. Returns the number of files;
/// `None` for any other file, such as the bundle of a plan.
///
/// # Errors
/// [`PlanError`]; nothing of a damaged bundle is left.
pub fn unpack_results(bundle: &Path, out: &Path) -> Result<Option<usize>, PlanError> {
    let archive =
        File::open(bundle).ok().and_then(|file| ZipArchive::new(BufReader::new(file)).ok());
    let Some(mut archive) = archive.filter(|archive| archive.index_for_name(DIGESTS).is_some())
    else {
        return Ok(None);
    };
    if out.exists() {
        return Err(taken(out));
    }

    let help = "Name a whole copy of a file that `hms bundle` has made";
    let invalid = |problem| PlanError::invalid(bundle.display().to_string(), help)(problem);
    let digests = entry(&mut archive, DIGESTS).map_err(invalid)?;
    let digests: BTreeMap<String, String> =
        serde_json::from_slice(&digests).map_err(|error| invalid(format!("{DIGESTS}: {error}")))?;

    // The folder gets its name when it is whole.
    let failed = |error: io::Error| PlanError::io("write", out.display().to_string())(error);
    let parent =
        out.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(parent).map_err(failed)?;
    let partial =
        tempfile::Builder::new().prefix(".partial-").tempdir_in(parent).map_err(failed)?;
    let whole = partial.path().join("results");

    // The files of a bundle are not compressed, so they cannot be larger than it.
    let mut room = fs::metadata(bundle).map_err(failed)?.len();
    for (name, digest) in &digests {
        if !is_within(name) {
            return Err(invalid(format!("{name:?} is not a file within the folder")));
        }
        let bytes = entry(&mut archive, name).map_err(invalid)?;
        if blake3::hash(&bytes).to_string() != *digest {
            return Err(invalid(format!("{name:?} does not have the digest in {DIGESTS}")));
        }
        room = room
            .checked_sub(bytes.len() as u64)
            .ok_or_else(|| invalid("its files are larger than it is".to_owned()))?;

        let path = whole.join(name);
        fs::create_dir_all(path.parent().unwrap_or(&whole)).map_err(failed)?;
        fs::write(path, bytes).map_err(failed)?;
    }
    fs::rename(whole, out).map_err(failed)?;
    Ok(Some(digests.len()))
}
