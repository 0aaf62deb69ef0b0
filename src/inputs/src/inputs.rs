//! What a run is made of: scenario, the files it refers to, stack configuration, seed and detail;
//! as texts, and resolved.
//!
//! Inputs are made once, from paths or from stored texts, and are checked as a whole. After that
//! nothing in them can be wrong, and their digest identifies the run.

use std::env;
use std::path::Path;
use std::sync::Arc;

use hms_machine::Seed;
use hms_scenario::Document;
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use hms_trial::{Detail, Prepared, StackText, Trial};

use crate::input_files::{ScenarioSource, StackSource, read_stack_text, set_from, stack_text_at};
use crate::text_files::read_text;

pub use crate::input_files::InputError;

/// Version of the construction of run ids.
const ID_VERSION: u32 = 1;

/// The variable that names the folder of published data sets. `${HMS_DATASETS}` at the beginning of
/// a path in a scenario stands for it.
pub const DATASETS_VARIABLE: &str = "HMS_DATASETS";

/// Name of an editor's scenario in error messages.
pub const EDITED_SCENARIO: &str = "scenario";

/// Name of an editor's stack in error messages.
pub const EDITED_STACK: &str = "stack";

/// The beginning of paths that belong to the stack configuration.
pub const OF_STACK: &str = "stack.";

/// Where inputs come from.
#[derive(Clone, Copy, Debug)]
pub struct Paths<'a> {
    /// The scenario file. Paths in it are relative to its folder.
    pub scenario: &'a Path,
    /// The stack configuration; by default the one that the scenario names, or all defaults.
    pub stack: Option<&'a Path>,
    /// Values to change: path and TOML value. Paths that begin with `stack.` are those of the stack
    /// configuration, others those of the scenario.
    pub overrides: &'a [(String, String)],
}

/// Texts that were stored.
#[derive(Clone, Debug)]
pub struct Texts {
    /// The scenario, overrides included.
    pub scenario: String,
    /// Every file that it refers to.
    pub files: Vec<SideFile>,
    /// The stack configuration.
    pub stack: String,
}

/// A file that a scenario refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SideFile {
    /// The name by which the scenario refers to it.
    pub name: String,
    /// Its text.
    pub content: String,
}

/// Everything that decides what happens in a run.
#[derive(Clone, Debug)]
pub struct Inputs {
    prepared: Arc<Prepared>,
    scenario_text: Arc<str>,
    files: Arc<[SideFile]>,
    scenario_digest: Arc<ScenarioDigest>,
    stack_text: Arc<str>,
    seed: Seed,
    detail: Detail,
    /// Digest of all but seed and detail.
    digest: blake3::Hash,
    run_id: String,
    live: bool,
}

impl Inputs {
    /// Reads scenario and stack from files.
    pub fn load(paths: &Paths<'_>, seed: Seed, detail: Detail) -> Result<Inputs, InputError> {
        Inputs::load_from(&ScenarioSource::file(paths.scenario), paths, seed, detail)
    }

    /// The same with the scenario of a `source`, for which `paths` has the name.
    ///
    /// # Errors
    /// [`InputError`].
    pub fn load_from(
        source: &ScenarioSource,
        paths: &Paths<'_>,
        seed: Seed,
        detail: Detail,
    ) -> Result<Inputs, InputError> {
        let file = paths.scenario.display().to_string();
        let folder = source.folder();
        let text = source.text()?;
        let stack_overrides = of_stack(paths.overrides);
        let overrides: Vec<(String, String)> = paths
            .overrides
            .iter()
            .filter(|(path, _)| !path.starts_with(OF_STACK))
            .cloned()
            .collect();
        let text = changed(&file, text, &overrides)?;
        let document = parse(&file, &text, &|name| source.side_file(name))?;
        let stack = match (paths.stack, &document.stack) {
            (Some(path), _) => StackSource::File(path.to_owned()).text()?,
            (None, Some(name)) => source.stack(&text, name)?.text()?,
            (None, None) => StackText {
                name: "the default stack".to_owned(),
                ..stack_text_at(&folder.join("stack"), String::new())
            },
        };
        let stack =
            StackText { text: changed(&stack.name, stack.text, &stack_overrides)?, ..stack };
        let stack = stack_for(&document.scenario, stack)?;
        Ok(Inputs::new(document, text, stack, seed, detail))
    }

    /// Takes scenario and stack from stored texts.
    pub fn from_texts(texts: Texts, seed: Seed, detail: Detail) -> Result<Inputs, InputError> {
        let stored = |name: &str| {
            let found = texts.files.iter().find(|file| file.name == name);
            found
                .map(|file| file.content.clone())
                .ok_or_else(|| "it is not among the stored files".to_owned())
        };
        let document = parse("scenario.toml", &texts.scenario, &stored)?;
        let stack =
            stack_for(&document.scenario, stack_text_at(Path::new("stack.toml"), texts.stack))?;
        Ok(Inputs::new(document, texts.scenario, stack, seed, detail))
    }

    /// Takes scenario and stack from the texts of an editor; files that the scenario refers to are
    /// looked for in `folder`. Mistakes are reported for the file [`EDITED_SCENARIO`] or
    /// [`EDITED_STACK`].
    pub fn from_edited(
        scenario: &str,
        stack: &str,
        folder: &Path,
        seed: Seed,
        detail: Detail,
    ) -> Result<Inputs, InputError> {
        Inputs::from_edited_in((scenario, folder), (stack, folder), seed, detail)
    }

    /// The same where each text has a folder of its own, to which its paths are relative.
    pub fn from_edited_in(
        (scenario, folder): (&str, &Path),
        (stack, stack_folder): (&str, &Path),
        seed: Seed,
        detail: Detail,
    ) -> Result<Inputs, InputError> {
        let document = parse(EDITED_SCENARIO, scenario, &|name| side_file(folder, name))?;
        let stack = StackText {
            name: EDITED_STACK.to_owned(),
            ..stack_text_at(&stack_folder.join(EDITED_STACK), stack.to_owned())
        };
        let configuration = stack_for(&document.scenario, stack)?;
        Ok(Inputs::new(document, scenario.to_owned(), configuration, seed, detail))
    }

    /// Inputs of a scenario that has been parsed from `text`, and of a checked stack.
    pub fn new(
        document: Document,
        text: String,
        stack: Configuration,
        seed: Seed,
        detail: Detail,
    ) -> Inputs {
        let files = document
            .files
            .into_iter()
            .map(|(name, content)| SideFile { name, content })
            .collect::<Vec<_>>();
        let stack_text = hms_trial::render_stack(&stack);
        let scenario_digest = ScenarioDigest::new(&text, &files, &document.scenario);
        let digest = scenario_digest.with_stack(&stack_text);
        Inputs {
            prepared: Arc::new(Prepared::new(Arc::new(document.scenario), stack)),
            scenario_text: text.into(),
            files: files.into(),
            scenario_digest: Arc::new(scenario_digest),
            stack_text: stack_text.into(),
            seed,
            detail,
            digest,
            run_id: run_id(digest, seed),
            live: false,
        }
    }

    /// The same with another seed.
    #[must_use]
    pub fn with_seed(&self, seed: Seed) -> Inputs {
        Inputs { seed, run_id: run_id(self.digest, seed), live: false, ..self.clone() }
    }

    /// The same with another configuration of the stack. Its overrides are not checked here: see
    /// [`hms_trial::settings::check`].
    #[must_use]
    pub fn with_stack(&self, stack: Configuration) -> Inputs {
        let stack_text = hms_trial::render_stack(&stack);
        let digest = self.scenario_digest.with_stack(&stack_text);
        Inputs {
            prepared: Arc::new(Prepared::new(Arc::clone(self.stated_scenario()), stack)),
            stack_text: stack_text.into(),
            digest,
            run_id: run_id(digest, self.seed),
            live: false,
            ..self.clone()
        }
    }

    /// The same with other values of the scenario: path and TOML value.
    pub fn with_values(&self, overrides: &[(String, String)]) -> Result<Inputs, InputError> {
        let scenario = changed(EDITED_SCENARIO, self.scenario_text.to_string(), overrides)?;
        Inputs::from_texts(
            Texts { scenario, files: self.files.to_vec(), stack: self.stack_text.to_string() },
            self.seed,
            self.detail,
        )
    }

    /// The same as the inputs of a live run. They do not decide its outcome, so its trace hash is
    /// part of its id.
    #[must_use]
    pub fn of_live_run(&self, trace_hash: &str) -> Inputs {
        let run_id =
            run_id(blake3::keyed_hash(self.digest.as_bytes(), trace_hash.as_bytes()), self.seed);
        Inputs { run_id, live: true, ..self.clone() }
    }

    /// The id that a run of these inputs had when its stack was written as `stack_text`. Versions
    /// of hms with other parameters write the same stack differently.
    pub fn stored_run_id(&self, stack_text: &str, trace_hash: &str) -> String {
        let digest = self.scenario_digest.with_stack(stack_text);
        let stored = Inputs { digest, run_id: run_id(digest, self.seed), ..self.clone() };
        if self.live { stored.of_live_run(trace_hash).run_id } else { stored.run_id }
    }

    /// Whether they are those of a live run, which no simulation repeats.
    pub fn is_live(&self) -> bool {
        self.live
    }

    /// What is run.
    pub fn trial(&self) -> Trial {
        Trial { detail: self.detail, ..self.prepared.trial(self.seed) }
    }

    /// Digest of the scenario's meaning (not its formatting), its files, the stack and the seed: 32
    /// hexadecimal digits. Detail is not part of it, since it changes nothing that happens.
    pub fn run_id(&self) -> &str {
        &self.run_id
    }

    /// A digest of the scenario and its files alone. With the seed, it names a case.
    pub fn scenario_digest(&self) -> [u8; 32] {
        self.scenario_digest.alone().into()
    }

    /// A digest of all that the run's id covers but the seed.
    pub fn digest(&self) -> [u8; 32] {
        self.digest.into()
    }

    /// The resolved scenario as its file states it, whatever the stack overrides.
    pub fn stated_scenario(&self) -> &Arc<Scenario> {
        self.prepared.stated_scenario()
    }

    /// The objectives that the scenario names for a search.
    pub fn objectives_of_scenario(&self) -> Vec<String> {
        self.scenario().objectives.clone()
    }

    /// The resolved scenario, with the timeouts, retries and replicas that the stack's overrides
    /// set. Its ranges and its episode are drawn only in [`Inputs::trial`].
    pub fn scenario(&self) -> &Arc<Scenario> {
        self.prepared.scenario()
    }

    /// The scenario's text, overrides included.
    pub fn scenario_text(&self) -> &str {
        &self.scenario_text
    }

    /// The stack that the scenario names, whether or not it is the one that runs.
    pub fn stack_of_scenario(&self) -> Option<String> {
        toml::from_str::<hms_scenario::file::Scenario>(&self.scenario_text).ok()?.stack
    }

    /// The files that the scenario refers to.
    pub fn files(&self) -> &[SideFile] {
        &self.files
    }

    /// The stack configuration.
    pub fn stack(&self) -> &Configuration {
        self.prepared.stack()
    }

    /// The stack configuration as text, with every default.
    pub fn stack_text(&self) -> &str {
        &self.stack_text
    }

    /// The seed of every draw.
    pub fn seed(&self) -> Seed {
        self.seed
    }

    /// How much of the trace is kept.
    pub fn detail(&self) -> Detail {
        self.detail
    }
}

/// The name of a detail in commands and manifests.
pub fn detail_name(detail: Detail) -> &'static str {
    match detail {
        Detail::Changes => "changes",
        Detail::Full => "full",
    }
}

/// The detail of that name.
pub fn detail_from_name(name: &str) -> Option<Detail> {
    [Detail::Changes, Detail::Full].into_iter().find(|detail| detail_name(*detail) == name)
}

/// Reads a stack with all that it extends, and checks its overrides against the scenario.
fn stack_for(scenario: &Scenario, text: StackText) -> Result<Configuration, InputError> {
    let files = read_stack_text(text)?;
    files.check(scenario)?;
    Ok(files.configuration().clone())
}

/// A stack with those of some [`Paths::overrides`] that concern it. Messages call it `name`.
pub fn stack_with_values(
    name: &str,
    stack: Configuration,
    overrides: &[(String, String)],
) -> Result<Configuration, InputError> {
    let overrides = of_stack(overrides);
    if overrides.is_empty() {
        return Ok(stack);
    }
    let text = hms_trial::render_stack(&stack);
    crate::input_files::parse_stack(name, &changed(name, text, &overrides)?)
}

/// The overrides of the stack, without their prefix.
fn of_stack(overrides: &[(String, String)]) -> Vec<(String, String)> {
    let stripped = |(path, value): &(String, String)| {
        let key = path.strip_prefix(OF_STACK)?;
        Some((key.to_owned(), value.clone()))
    };
    set_from(Path::new(""), overrides.iter().filter_map(stripped).collect())
}

/// A text with overrides.
fn changed(file: &str, text: String, overrides: &[(String, String)]) -> Result<String, InputError> {
    match overrides {
        [] => Ok(text),
        overrides => {
            hms_scenario::apply_overrides(&text, overrides).map_err(InputError::wrong(file, &text))
        }
    }
}

fn parse(
    file: &str,
    text: &str,
    files: &dyn Fn(&str) -> Result<String, String>,
) -> Result<Document, InputError> {
    hms_scenario::parse(text, files).map_err(InputError::wrong(file, text))
}

/// The text of a file that a scenario in `folder` refers to.
pub fn side_file(folder: &Path, name: &str) -> Result<String, String> {
    let path = match name.strip_prefix("${HMS_DATASETS}") {
        None => folder.join(name),
        Some(rest) => {
            let root = env::var_os(DATASETS_VARIABLE).ok_or_else(|| {
                format!(
                    "{DATASETS_VARIABLE} is not set: set it to the folder of the published \
                    data (see datasets/README.md)"
                )
            })?;
            Path::new(&root).join(rest.trim_start_matches('/'))
        }
    };
    read_text(&path).map_err(|error| error.to_string())
}

/// The part of the inputs' digest that does not depend on the stack. A search tries thousands of stacks
/// on one scenario, which is read only once for this.
#[derive(Debug)]
struct ScenarioDigest {
    /// It has hashed the scenario's meaning and its files.
    hasher: blake3::Hasher,
    /// The result of [`fill_in_retries`].
    stated: Vec<u8>,
    /// The result of [`fill_in_idempotence`].
    overruled: Vec<u8>,
    /// For each autoscaler, the result of filling in its windows.
    behaviors: Vec<u8>,
    /// The positions of [`Scenario::overruled_writes`].
    covering: Vec<u8>,
}

fn add_part(hasher: &mut blake3::Hasher, part: &[u8]) {
    hasher.update(&(part.len() as u64).to_le_bytes());
    hasher.update(part);
}

impl ScenarioDigest {
    fn new(scenario: &str, files: &[SideFile], model: &Scenario) -> Self {
        let covering = model.overruled_writes().into_iter();
        let covering = covering.flat_map(|(service, operation)| [service.index(), operation]);
        let covering = Vec::from_iter(covering.flat_map(|at| (at as u32).to_le_bytes()));
        let scenario: hms_scenario::file::Scenario =
            toml::from_str(scenario).expect("the scenario was parsed before");
        // The description, and the place where the stack came from, have no effect on the run.
        let mut scenario =
            hms_scenario::file::Scenario { description: String::new(), stack: None, ..scenario };
        let stated = fill_in_retries(&mut scenario);
        let overruled = fill_in_idempotence(&mut scenario);
        let autoscalers =
            scenario.service.iter_mut().filter_map(|service| service.autoscaler.as_mut());
        let behaviors = Vec::from_iter(autoscalers.map(|one| u8::from(one.fill_in_windows())));

        let mut hasher = blake3::Hasher::new();
        add_part(&mut hasher, &ID_VERSION.to_le_bytes());
        add_part(&mut hasher, &serde_json::to_vec(&scenario).expect("file types are JSON"));
        for file in files {
            add_part(&mut hasher, file.name.as_bytes());
            add_part(&mut hasher, file.content.as_bytes());
        }
        ScenarioDigest { hasher, stated, overruled, behaviors, covering }
    }

    /// Digest of what happens, apart from the seed. The scenario enters as its file types, so that
    /// order, comments, spelling of units and defaults that are written out do not count.
    fn with_stack(&self, stack: &str) -> blake3::Hash {
        let ScenarioDigest { stated, overruled, behaviors, .. } = self;
        let mut hasher = self.hasher.clone();
        let mut add = |part: &[u8]| add_part(&mut hasher, part);
        add(stack.as_bytes());
        if stated.contains(&1) {
            add(stated);
        }
        // The stacks of releases in which a method made no write lack this parameter.
        if overruled.contains(&1) && stack.contains("\nnon_idempotent = ") {
            add(overruled);
        }
        // Likewise for those in which a stated window meant no `behavior`.
        if behaviors.contains(&1) && stack.contains("\npre_stop_seconds = ") {
            add(b"behavior");
            add(behaviors);
        }
        // And for those in which `idempotent = true` did not cover the calls of an operation.
        if !self.covering.is_empty() && stack.contains("\nabort_on_close = ") {
            add(b"covering");
            add(&self.covering);
        }
        hasher.finalize()
    }

    fn alone(&self) -> blake3::Hash {
        let mut hasher = self.hasher.clone();
        for part in [&self.stated, &self.overruled, &self.behaviors] {
            add_part(&mut hasher, part);
        }
        hasher.update(&self.covering).finalize()
    }
}

/// Writes `idempotent` of operations out where it is not stated, as earlier releases did. Returns
/// for each whether it is stated against the operation's method.
fn fill_in_idempotence(scenario: &mut hms_scenario::file::Scenario) -> Vec<u8> {
    let mut overruled = Vec::new();
    for operation in scenario.service.iter_mut().flat_map(|service| &mut service.operation) {
        overruled
            .push(u8::from(operation.idempotent == Some(true) && operation.is_write_by_method()));
        operation.idempotent.get_or_insert(true);
    }
    overruled
}

/// Writes `retries` and `backoff` out where they are not stated, as earlier releases did, so that
/// such scenarios keep their run ids. Stating these very values means something else, so the result
/// has a 1 for each key that does, and a 0 for every other.
fn fill_in_retries(scenario: &mut hms_scenario::file::Scenario) -> Vec<u8> {
    let calls = scenario
        .service
        .iter_mut()
        .flat_map(|service| &mut service.call)
        .map(|call| (&mut call.retries, &mut call.backoff));
    let loads = scenario.load.iter_mut().map(|load| (&mut load.retries, &mut load.backoff));
    let mut stated = Vec::new();
    for (retries, backoff) in calls.chain(loads) {
        stated.extend(
            [*retries == Some(0), *backoff == Some(hms_scenario::file::Backoff::default())]
                .map(u8::from),
        );
        retries.get_or_insert(0);
        backoff.get_or_insert_default();
    }
    stated
}

fn run_id(digest: blake3::Hash, seed: Seed) -> String {
    let mut hasher = blake3::Hasher::new();
    hasher.update(digest.as_bytes());
    hasher.update(&seed.0.to_le_bytes());
    hasher.finalize().to_hex()[..32].to_owned()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;

    use super::*;
    use crate::fixture;

    #[test]
    fn spelling_of_a_scenario_does_not_change_the_run_id_and_what_it_says_does() {
        let id = |text: &str| fixture::inputs_of(text, 1).run_id().to_owned();
        let text = fixture::SCENARIO;
        assert_eq!(id(text), id(&format!("# a comment\n{text}")));
        assert_eq!(id(text), id(&text.replace("duration = \"20s\"", "duration = \"20000ms\"")));
        assert_ne!(id(text), id(&text.replace("duration = \"20s\"", "duration = \"21s\"")));
    }

    #[test]
    fn a_load_that_forbids_retries_is_another_run_than_one_that_leaves_them_to_the_stack() {
        let text = "version = 1\n[cluster]\nnodes = 1\n[[service]]\nname = \"api\"\n[[load]]\n\
            service = \"api\"\narrivals = \"1/s\"\n";
        let id = |keys: &str| fixture::inputs_of(&format!("{text}{keys}"), 1).run_id().to_owned();
        assert_ne!(id(""), id("retries = 0"));
        assert_ne!(id(""), id("backoff = {}"));
        assert_eq!(id(""), id("idempotent = true"));
    }

    #[test]
    fn a_stated_default_window_is_another_run_except_with_the_stack_of_an_earlier_release() {
        let [omitted, stated] = ["", ", up_window = '0s', down_window = '300s'"].map(|keys| {
            let text = format!(
                "version = 1\ncluster.nodes = 2\nload = [{{ service = 'api', arrivals = '1/s' }}]\n\
                 [[service]]\nname = 'api'\n\
                 autoscaler = {{ max = 2, cpu_request = 1.0, cpu_target = 0.5{keys} }}"
            );
            fixture::inputs_of(&text, 1)
        });
        assert_ne!(omitted.run_id(), stated.run_id());
        assert_eq!(omitted.stored_run_id("", ""), stated.stored_run_id("", ""));
    }

    #[test]
    fn every_seed_is_another_run() {
        let inputs = fixture::inputs(1);
        assert_ne!(inputs.run_id(), inputs.with_seed(Seed(2)).run_id());
        assert_eq!(inputs.run_id(), inputs.with_seed(Seed(2)).with_seed(Seed(1)).run_id());
    }

    #[test]
    fn a_file_that_is_not_there_is_named() {
        let path = Path::new("nowhere/scenario.toml");
        let paths = Paths { scenario: path, stack: None, overrides: &[] };
        let error = Inputs::load(&paths, Seed(1), Detail::Changes).unwrap_err();
        assert!(error.to_string().contains("nowhere/scenario.toml"), "{error}");
    }

    #[test]
    fn the_same_scenario_in_other_encodings_with_packed_side_files_is_the_same_run() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("scenario.toml");
        let counts = format!(
            "{}\n[[load]]\nservice = \"api\"\narrivals = {{ kind = \"counts\", file = \
             \"rates.txt\" }}\n",
            fixture::SCENARIO
        );
        let load = |scenario: &[u8], rates: &[u8]| {
            fs::write(&path, scenario).unwrap();
            fs::write(place.path().join("rates.txt"), rates).unwrap();
            let paths = Paths { scenario: &path, stack: None, overrides: &[] };
            Inputs::load(&paths, Seed(1), Detail::Changes)
                .unwrap_or_else(|error| panic!("{error}"))
                .run_id()
                .to_owned()
        };
        let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
        packer.write_all(b"3\n5\n").unwrap();
        let packed = packer.finish().unwrap();
        let wide: Vec<u8> =
            format!("\u{feff}{counts}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(load(counts.as_bytes(), b"3\n5\n"), load(&wide, &packed));
    }

    #[test]
    fn a_wrong_override_is_shown_with_its_path() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("scenario.toml");
        fs::write(&path, fixture::SCENARIO).unwrap();
        let overrides = [("run.duratoin".to_owned(), "\"5s\"".to_owned())];
        let paths = Paths { scenario: &path, stack: None, overrides: &overrides };
        let error = Inputs::load(&paths, Seed(1), Detail::Changes).unwrap_err().to_string();
        assert!(error.contains("duratoin") && error.contains("duration"), "{error}");
    }

    #[test]
    fn values_of_the_stack_are_set_beside_those_of_the_scenario() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("scenario.toml");
        fs::write(&path, fixture::SCENARIO).unwrap();
        fs::write(folder.path().join("stack.toml"), "[health]\ntimeout = \"800ms\"\n").unwrap();
        let stack = folder.path().join("stack.toml");
        let load = |name: &str, stack: Option<&Path>| {
            let overrides = [
                (name.to_owned(), "false".to_owned()),
                ("run.duration".to_owned(), "15s".to_owned()),
            ];
            Inputs::load(
                &Paths { scenario: &path, stack, overrides: &overrides },
                Seed(1),
                Detail::Changes,
            )
        };
        for stack in [None, Some(stack.as_path())] {
            let loaded = load("stack.breaker.enabled", stack).unwrap();
            assert!(
                !loaded.stack().breaker.enabled
                    && loaded.scenario().run.duration.as_secs_f64() == 15.0
            );
            assert_eq!(loaded.stack_text().contains("800ms"), stack.is_some());
            let error_text = load("stack.breaker.enabeld", stack).unwrap_err().to_string();
            assert!(error_text.contains("did you mean `enabled`?"), "{error_text}");
        }
    }

    #[test]
    fn the_texts_of_loaded_inputs_give_the_same_inputs() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("scenario.toml");
        fs::write(&path, fixture::SCENARIO).unwrap();
        let overrides = [("run.duration".to_owned(), "\"15s\"".to_owned())];
        let paths = Paths { scenario: &path, stack: None, overrides: &overrides };
        let loaded = Inputs::load(&paths, Seed(1), Detail::Changes).unwrap();
        let texts = Texts {
            scenario: loaded.scenario_text().to_owned(),
            files: loaded.files().to_vec(),
            stack: loaded.stack_text().to_owned(),
        };
        let stored = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
        assert_eq!(loaded.run_id(), stored.run_id());
        assert_eq!(loaded.scenario(), stored.scenario());
    }
}
