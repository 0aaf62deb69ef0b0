//! Finds published files in the user's folder of originals, with the files that belong to them.

use std::env;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use hms_dataset::import::Format;
use hms_inputs::DATASETS_VARIABLE;
use hms_inputs::files::FileError;
use hms_inputs::text_files::{read_text, unpacked_name};

use super::{DatasetFileError, bare_name, import};

/// Where originals are looked for by default.
const DEFAULT_FOLDER: &str = "./datasets";
/// Files in the folders of originals that are not originals.
const NO_ORIGINALS: [&str; 2] = ["canonical_ref", "slow_drive_info"];
/// The file of labels of [`Format::Perseus`].
const LABELS: &str = "slow_drive_info.csv";

/// The folder of originals: `HMS_DATASETS`, or else `./datasets`.
pub fn folder() -> PathBuf {
    env::var_os(DATASETS_VARIABLE)
        .filter(|path| !path.is_empty())
        .map_or_else(|| PathBuf::from(DEFAULT_FOLDER), PathBuf::from)
}

/// The files of a format that stand in the folder of originals, by name.
pub fn originals(format: Format) -> Vec<PathBuf> {
    tables(&folder().join(format.info().folder))
}

/// The tables in a folder, packed or not, by name.
fn tables(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(folder) else { return Vec::new() };
    let table = |path: &PathBuf| {
        let name = path.file_name().and_then(OsStr::to_str).unwrap_or_default();
        let text = unpacked_name(name);
        let data = text.ends_with(".csv") || (text.ends_with(".txt") && text != name);
        data && !NO_ORIGINALS.iter().any(|other| name.starts_with(other))
    };
    let mut paths: Vec<PathBuf> =
        entries.flatten().map(|entry| entry.path()).filter(table).collect();
    paths.sort();
    paths
}

/// Finds the file to import: `file` as a path, or by its name among the originals; without a name
/// the only original.
///
/// # Errors
/// [`DatasetFileError::NoOriginal`] if there is none, [`DatasetFileError::WhichOriginal`] if there
/// are several.
pub fn locate(format: Format, file: Option<&Path>) -> Result<PathBuf, DatasetFileError> {
    let info = format.info();
    let place = folder().join(info.folder);
    let missing = |fix: String| DatasetFileError::NoOriginal {
        format: info.name,
        folder: place.clone(),
        fix,
    };
    let set = format!(
        "name a FILE, or set {DATASETS_VARIABLE} to the folder of originals (datasets/README.md \
         tells where each is published)"
    );
    match file {
        Some(file) if file.exists() => Ok(file.to_owned()),
        Some(file) if place.join(file).exists() => Ok(place.join(file)),
        Some(file) => Err(missing(format!("nor is there a file {}; {set}", file.display()))),
        None => {
            let mut found = originals(format);
            match found.len() {
                0 => Err(missing(set)),
                1 => Ok(found.remove(0)),
                count => {
                    let shown: Vec<_> = found
                        .iter()
                        .take(3)
                        .filter_map(|path| path.file_name())
                        .map(OsStr::to_string_lossy)
                        .collect();
                    let examples = shown.join(", ");
                    Err(DatasetFileError::WhichOriginal {
                        format: info.name,
                        folder: place.clone(),
                        count,
                        examples,
                    })
                }
            }
        }
    }
}

/// One host of [`Format::Perseus`], published as `cluster_A/host_1/2022-07-18.csv` with the labels
/// above the clusters.
pub(super) struct Host {
    /// `cluster_A_host_1`, as in the labels.
    pub(super) name: String,
    /// Its days, one below the other.
    pub(super) text: String,
    pub(super) labels: Option<String>,
}

impl Host {
    /// Reads a day, or a folder of days. Files of other names are taken to be called after the
    /// host.
    pub(super) fn read(path: &Path) -> Result<Host, FileError> {
        let days = if path.is_dir() { tables(path) } else { vec![path.to_owned()] };
        let mut text = String::new();
        for day in &days {
            text.push_str(&read_text(day)?);
            text.push('\n');
        }
        let is_day = |name: &str| name.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
        let folder = if path.is_dir() {
            Some(path)
        } else {
            path.parent().filter(|_| is_day(bare_name(path)))
        };
        let called = |folder: Option<&Path>| {
            folder.and_then(Path::file_name).map(|name| name.to_string_lossy().into_owned())
        };
        let name = match (called(folder.and_then(Path::parent)), called(folder)) {
            (Some(cluster), Some(host)) => format!("{cluster}_{host}"),
            _ => bare_name(path).to_owned(),
        };
        let labels = path
            .ancestors()
            .skip(1)
            .take(3)
            .map(|folder| folder.join(LABELS))
            .find(|labels| labels.is_file());
        Ok(Host { name, text, labels: labels.map(|labels| read_text(&labels)).transpose()? })
    }
}

/// What is wrong with the first day of `folder` that cannot be read alone.
pub(super) fn wrong_day(folder: &Path) -> Option<DatasetFileError> {
    tables(folder).iter().find_map(|day| import(Format::Perseus, day).err())
}

#[cfg(test)]
mod tests {
    use hms_dataset::import::Imported;

    use super::*;

    #[test]
    fn a_host_is_read_as_published_a_day_or_all_with_the_labels_above() {
        let place = tempfile::tempdir().unwrap();
        let host = place.path().join("cluster_B/host_7");
        fs::create_dir_all(&host).unwrap();
        fs::write(
            place.path().join(LABELS),
            "\"cluster\",\"host_name\",\"workload\",\"disk_id\"\ncluster_B,host_7,x,b\n",
        )
        .unwrap();
        for day in 1..=2 {
            let rows = format!(
                "\"ts\",\"disk_id\",\"throughput\",\"latency\",\n{day},a,1,10,\n{day},b,1,40,\n\
                 {day},c,1,10,\n"
            );
            fs::write(host.join(format!("2021-11-2{day}.csv")), rows).unwrap();
        }
        for (path, instants) in [(host.join("2021-11-21.csv"), 1), (host.clone(), 2)] {
            let Imported::Slowness(drives) = import(Format::Perseus, &path).unwrap() else {
                panic!()
            };
            assert_eq!(
                (drives[1].labelled_slow, &drives[1].ratios),
                (Some(true), &vec![4.0; instants])
            );
            assert_eq!(drives[0].labelled_slow, Some(false));
        }
        fs::write(host.join("2021-11-23.csv"), "ts,disk_id,throughput,latency\n3,a,1,slow\n")
            .unwrap();
        let error = import(Format::Perseus, &host).unwrap_err().to_string();
        assert!(
            error.contains(
                "2021-11-23.csv: line 2, column `latency`: expected a number, found `slow`"
            ),
            "{error}"
        );
    }

    #[test]
    fn a_file_that_is_nowhere_is_named_with_the_way_on() {
        let error = locate(Format::Lanl, Some(Path::new("nowhere.csv"))).unwrap_err().to_string();
        assert!(error.contains("nowhere.csv") && error.contains("HMS_DATASETS"), "{error}");
    }
}
