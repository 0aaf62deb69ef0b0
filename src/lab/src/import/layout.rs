//! What the names of a repository's files and folders say about them.
//!
//! An import skips hidden files, documents, scripts, source code, backups and build output. Folders
//! such as `tests`, `examples` and `docs` are read only if you name them, or if there is nothing
//! else.

use std::path::{Path, PathBuf};

use hms_inputs::text_files::read_text;

/// The path that stands for standard input.
pub(super) const STDIN: &str = "-";

/// What editors, `patch` and package managers append to the name of a copy.
const BACKUPS: &str = "~ # .orig .rej .bak .bk .bkp .backup .old .save .swp .tmp .disabled .dpkg-old \
    .dpkg-dist .rpmsave .rpmnew";

/// The extensions of documents, scripts, source code, packages and keys. They may quote settings.
const OTHER_CONTENT: &str = "md mdx markdown rst adoc asciidoc org tex html htm xml svg pdf docx \
    pptx xlsx ipynb diff patch sh bash zsh fish bats ps1 bat cmd mk go rs java kt kts scala groovy \
    gradle clj c h cc cpp hpp cs fs swift dart py rb php pl pm t lua ex exs erl hs js mjs cjs jsx ts \
    tsx vue svelte css scss less map sql proto tf hcl bicep nix cue jsonnet libsonnet dhall rego bzl \
    vim snap golden feature lock jar war whl apk nupkg tgz key pem";

/// The names of such files, up to their first dot.
const OTHER_NAMES: &str =
    "readme changelog license makefile dockerfile jenkinsfile tiltfile vagrantfile justfile";

/// Folders whose settings are seldom those of the deployed system.
const ASIDE: &str = "test tests testdata test-data __tests__ e2e fixtures doc docs example examples \
    sample samples extras contrib hack backup backups old archive archived deprecated";

/// The names of each usual environment.
const ENVIRONMENTS: [&str; 6] =
    ["preprod", "prod production prd", "staging stage stg", "dev development", "qa", "uat"];

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

pub(crate) fn file_name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or("")
}

/// The folder of a file; `.` for a bare name.
pub(crate) fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(crate) fn canonical(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// The way from a folder to a file, which need not exist.
pub(crate) fn relative(file: &Path, folder: &Path) -> PathBuf {
    let file = Path::new(".").join(file);
    let resolve =
        |above: &Path| Some(above.canonicalize().ok()?.join(file.strip_prefix(above).ok()?));
    let real = file.ancestors().skip(1).find_map(resolve).unwrap_or_else(|| file.clone());
    let folder = canonical(folder);
    let shared =
        real.iter().zip(&folder).take_while(|(of_file, of_folder)| of_file == of_folder).count();
    let up = PathBuf::from_iter(folder.iter().skip(shared).map(|_| ".."));
    up.join(PathBuf::from_iter(real.iter().skip(shared)))
}

/// Whether a file is a document, a script, source code or a backup.
pub(super) fn is_stray(file: &Path) -> bool {
    let name = file_name(file);
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    // `app.bak.yaml` and `app.yaml.bak.1` are copies too.
    BACKUPS.split(' ').any(|ending| name.ends_with(ending) || stem.ends_with(ending))
        || stem.ends_with(" copy")
        || (has(OTHER_CONTENT, extension) && !is_site(file))
        || (has(OTHER_NAMES, name.split('.').next().unwrap_or("")) && !is_yaml(file))
}

/// nginx's sites are named after domains, such as `example.org`.
fn is_site(file: &Path) -> bool {
    file_name(folder_of(file)).starts_with("sites-")
}

/// Whether its name is usual for settings.
pub(super) fn suggests_settings(file: &Path) -> bool {
    let name = file_name(file);
    let endings = "caddyfile cfg conf env ini j2 properties template tmpl toml vcl yaml yml";
    let is_tooling = name.contains("-lock.")
        || name.contains("-wrapper.")
        || has("cargo.toml pyproject.toml", name);
    (has(endings, name.rsplit('.').next().unwrap_or(name)) && !is_tooling)
        || ["appsettings", "config", "krakend", "ocelot"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

/// Whether its name is that of a text with settings or traces, so that binary content is a mistake.
pub(super) fn is_named_as_text(file: &Path) -> bool {
    let ending = file_name(file).rsplit('.').next().unwrap_or("");
    has("cfg conf csv json jsonl properties tsv yaml yml", ending)
}

pub(crate) fn is_yaml(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
}

/// Whether a folder has dependencies, or the output of a build.
pub(crate) fn is_generated(folder: &Path) -> bool {
    let is_beside = |names: &str| names.split(' ').any(|name| folder.with_file_name(name).exists());
    match file_name(folder) {
        "node_modules" | "site-packages" | "__pycache__" => true,
        "vendor" => is_beside("go.mod composer.json Gemfile Cargo.toml"),
        "target" => is_beside("pom.xml Cargo.toml build.sbt"),
        "build" | "bin" => is_beside("build.gradle build.gradle.kts"),
        _ => false,
    }
}

/// Whether a folder has tests, examples, documents or backups.
pub(super) fn is_aside(folder: &Path) -> bool {
    let mut environments = ENVIRONMENTS.iter().flat_map(|names| names.split(' ')).chain(["base"]);
    match file_name(folder) {
        // Beside `prod`, it is an environment.
        "test" => !environments.any(|name| folder.with_file_name(name).is_dir()),
        name => {
            has(ASIDE, name.trim_start_matches('_'))
                || name.strip_suffix("-manifests").is_some_and(|stem| has(ASIDE, stem))
        }
    }
}

/// The environment that a path names, as `prod` in `k8s/production` or `values-prod.yaml`.
pub(super) fn environment(path: &Path) -> Option<&'static str> {
    path.iter().rev().filter_map(|part| part.to_str()).find_map(|part| {
        let is_named = |names: &&str| part.split(['-', '_', '.']).any(|word| has(names, word));
        let usual =
            ENVIRONMENTS.into_iter().find(is_named).and_then(|synonyms| synonyms.split(' ').next());
        usual.or(["test", "local"].into_iter().find(|name| *name == part))
    })
}

/// The innermost folder around a file that has a file of Docker Compose.
pub(super) fn compose_project(file: &Path) -> Option<&Path> {
    file.ancestors()
        .skip(1)
        .find(|folder| COMPOSE_FILES.iter().any(|name| folder.join(name).exists()))
}

/// Whether that project mounts the file or its folder.
pub(super) fn is_mounted_by_compose(file: &Path) -> bool {
    let Some(project) = compose_project(file) else { return false };
    let inside = file.trim_prefix(project);
    let text = String::from_iter(
        COMPOSE_FILES.iter().filter_map(|name| read_text(&project.join(name)).ok()),
    );
    [inside, folder_of(inside)].iter().any(|path| text.contains(&format!("./{}:", path.display())))
}

const COMPOSE_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];

const KUSTOMIZATIONS: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

pub(super) fn is_kustomization(file: &Path) -> bool {
    KUSTOMIZATIONS.contains(&file_name(file))
}

pub(super) fn kustomization_in(folder: &Path) -> Option<PathBuf> {
    KUSTOMIZATIONS.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

/// Whether a file has one of the names by which Helmfile finds it.
pub(crate) fn is_helmfile(file: &Path) -> bool {
    (file_name(file).starts_with("helmfile") || file_name(folder_of(file)) == "helmfile.d")
        && (is_yaml(file) || file_name(file).ends_with(".gotmpl"))
}

/// The file that makes a folder a Helm chart.
pub(super) const CHART: &str = "Chart.yaml";

/// Whether only Helm can make sense of this entry of a folder.
pub(super) fn belongs_to_chart(path: &Path) -> bool {
    has("templates charts crds ci files values.yaml values.schema.json", file_name(path))
        && path.with_file_name(CHART).is_file()
}

/// Whether the path of a file below `root` is usual for values of a chart.
pub(super) fn suggests_values(file: &Path, root: &Path) -> bool {
    let path = file.trim_prefix(root);
    (path.to_string_lossy().contains("values") || environment(path).is_some())
        && !file_name(file).contains("compose")
}
