//! A plan with its inputs and results as one zip archive, which another machine can check and run
//! again.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader};
use std::path::Path;

use hms_inputs::files::partial_beside;
use hms_results::MANIFEST;
use zip::{ZipArchive, ZipWriter};

use super::folder::shard_name;
use super::shard::{Shard, add, entry};
use super::store::put_in_place;
use super::{PLAN, Plan, PlanError, PlanFolder, Store};

/// The BLAKE3 digest of every other file, by name.
type Manifest = BTreeMap<String, String>;

impl PlanFolder {
    /// Checks the plan's stored shards, and writes them with the plan into a new file. The same
    /// results give the same bytes.
    ///
    /// # Errors
    /// [`PlanError`]; no file is left then.
    pub fn bundle(&self, out: &Path) -> Result<(), PlanError> {
        let status = self.status()?;
        status.check_conflicts()?;
        let failed = |error: io::Error| PlanError::io("write", out.display().to_string())(error);
        let mut archive = ZipWriter::new(partial_beside(out).map_err(failed)?);
        let mut manifest = Manifest::new();
        let mut pack = |name: &str, bytes: &[u8]| {
            manifest.insert(name.to_owned(), blake3::hash(bytes).to_string());
            add(&mut archive, name, bytes).map_err(failed)
        };
        pack(PLAN, self.plan.text().as_bytes())?;
        for batch in status.stored {
            let bytes = self.read(batch)?;
            self.decode(batch, &bytes)?;
            pack(&shard_name(&self.plan, batch), &bytes)?;
        }
        add(&mut archive, MANIFEST, &serde_json::to_vec_pretty(&manifest).expect("texts are JSON"))
            .map_err(failed)?;
        if put_in_place(archive.finish().map_err(|error| failed(error.into()))?, out)
            .map_err(failed)?
        {
            return Ok(());
        }
        Err(PlanError::invalid(out.display().to_string(), "Choose another name with --out")(
            "it exists".to_owned(),
        ))
    }
}

/// Checks every file of a bundle, and then puts plan and shards into a store that is empty or has
/// the same plan.
///
/// # Errors
/// [`PlanError`]; nothing of a damaged bundle is written.
pub fn unpack(bundle: &Path, store: Box<dyn Store>) -> Result<PlanFolder, PlanError> {
    let place = bundle.display().to_string();
    let invalid = |problem| {
        PlanError::invalid(place.clone(), "Name a whole copy of a file that `hms bundle` has made")(
            problem,
        )
    };
    let file = File::open(bundle).map_err(|error| invalid(error.to_string()))?;
    let mut archive =
        ZipArchive::new(BufReader::new(file)).map_err(|error| invalid(error.to_string()))?;
    let manifest = entry(&mut archive, MANIFEST).map_err(invalid)?;
    let manifest: Manifest = serde_json::from_slice(&manifest)
        .map_err(|error| invalid(format!("{MANIFEST}: {error}")))?;
    let mut read = |name: &str| {
        let bytes = entry(&mut archive, name).map_err(invalid)?;
        let intact = manifest.get(name) == Some(&blake3::hash(&bytes).to_string());
        if intact {
            Ok(bytes)
        } else {
            Err(invalid(format!("{name} does not have the digest in {MANIFEST}")))
        }
    };
    let plan = Plan::parse(&read(PLAN)?, &place)?;
    // Names come from the plan and not from the archive, so nothing is written elsewhere.
    let batches: Vec<usize> = (0..plan.batches())
        .filter(|batch| manifest.contains_key(&shard_name(&plan, *batch)))
        .collect();
    if batches.len() + 1 != manifest.len() {
        return Err(invalid(format!("{MANIFEST} lists files that are no shards of its plan")));
    }
    for batch in &batches {
        Shard::decode(&plan, *batch, &read(&shard_name(&plan, *batch))?).map_err(invalid)?;
    }
    let folder = PlanFolder::create(&plan, store)?;
    for batch in batches {
        folder.commit(batch, &read(&shard_name(&plan, batch))?)?;
    }
    Ok(folder)
}
