//! The top-level modules of a crate do not import each other in circles.
//!
//! Modules that import each other can only be read, tested and moved together. What both need
//! belongs into a third one below them.
//!
//! The scanner reads paths that begin with `crate::`, or with as many `super::` as lead to the
//! root. Comments and tests do not count.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::dependencies::cargo;

/// Modules, and what each of them imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// Name and root file of every crate of the workspace; of a library with a program, the library.
fn crates() -> Vec<(String, PathBuf)> {
    let metadata: Value = serde_json::from_str(&cargo(&[
        "metadata",
        "--format-version",
        "1",
        "--offline",
        "--no-deps",
    ]))
    .unwrap();
    let root = |package: &Value| {
        let targets = package["targets"].as_array().unwrap();
        let of = |kind: &str| targets.iter().find(|target| target["kind"][0] == kind);
        let target = of("lib")
            .or_else(|| of("cdylib"))
            .or_else(|| of("bin"))
            .or_else(|| targets.iter().find(|target| target["name"] == "libraries"))
            .expect("a crate is a library, a program or their tests");
        PathBuf::from(target["src_path"].as_str().unwrap())
    };
    let packages = metadata["packages"].as_array().unwrap();
    packages
        .iter()
        .map(|package| (package["name"].as_str().unwrap().to_owned(), root(package)))
        .collect()
}

/// The code of a file: without comments, and without the tests at its end.
fn code(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap();
    let mut lines: Vec<&str> = Vec::new();
    for line in text.lines().map(|line| line.split("//").next().unwrap_or_default()) {
        let opens_tests =
            lines.last() == Some(&"#[cfg(test)]") && line.contains("mod ") && line.ends_with('{');
        if opens_tests {
            break;
        }
        lines.push(line);
    }
    lines.join("\n")
}

/// The files of a module below `folder` that are not tests, each with its distance from the root in
/// `super::`.
fn files(folder: &Path, module: &str) -> Vec<(PathBuf, usize)> {
    let mut found = vec![(folder.join(format!("{module}.rs")), 1)];
    let mut open = vec![(folder.join(module), 1)];
    while let Some((folder, depth)) = open.pop() {
        for entry in fs::read_dir(&folder).into_iter().flatten() {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap().to_str().unwrap();
            match name {
                "tests" | "tests.rs" => {}
                "mod.rs" => found.push((path, depth)),
                _ if path.is_dir() => open.push((path, depth + 1)),
                _ if name.ends_with(".rs") => found.push((path, depth + 1)),
                _ => {}
            }
        }
    }
    found.retain(|(path, _)| path.is_file());
    found
}

fn first_word(text: &str) -> String {
    text.trim_start()
        .chars()
        .take_while(|letter| letter.is_alphanumeric() || *letter == '_')
        .collect()
}

/// The names that follow a prefix: `a` in `crate::a::B`, `a` and `b` in `crate::{a::{B, C}, b}`.
fn names_after(code: &str, prefix: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (at, _) in code.match_indices(prefix) {
        if code[..at]
            .ends_with(|letter: char| letter.is_alphanumeric() || letter == '_' || letter == ':')
        {
            continue;
        }
        let rest = &code[at + prefix.len()..];
        let Some(group) = rest.strip_prefix('{') else {
            found.insert(first_word(rest));
            continue;
        };
        let (mut depth, mut begin) = (0, 0);
        for (place, letter) in group.char_indices() {
            match letter {
                '{' => depth += 1,
                ',' | '}' if depth == 0 => {
                    found.insert(first_word(&group[begin..place]));
                    begin = place + 1;
                    if letter == '}' {
                        break;
                    }
                }
                '}' => depth -= 1,
                _ => {}
            }
        }
    }
    found
}

/// What the root file offers under its own name, and the module that it comes from:
/// `pub use a::b::C` gives `C` from `a`.
fn offered(root: &str, modules: &BTreeSet<String>) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for statement in
        root.split(';').filter_map(|statement| statement.split_once("use ")).map(|(_, path)| path)
    {
        let module = first_word(statement);
        if modules.contains(&module) {
            let names = statement
                .split(|letter: char| !letter.is_alphanumeric() && letter != '_')
                .filter(|name| !name.is_empty());
            found.extend(
                names.filter(|name| **name != module).map(|name| (name.to_owned(), module.clone())),
            );
        }
    }
    found
}

/// The imports between the modules that a root file declares; `prefix` is the path of the root.
fn imports(root: &Path, prefix: &str) -> Imports {
    let (folder, text) = (root.parent().unwrap(), code(root));
    let declared =
        text.lines().filter_map(|line| line.trim_end().strip_suffix(';')?.rsplit_once("mod "));
    let is_module = |before: &&str| before.is_empty() || before.starts_with("pub");
    let modules: BTreeSet<String> =
        declared.filter(|(before, _)| is_module(before)).map(|(_, name)| name.to_owned()).collect();
    let offered = offered(&text, &modules);
    let mut imports = Imports::new();
    for module in &modules {
        let mut named = BTreeSet::new();
        for (file, depth) in files(folder, module) {
            let code = code(&file);
            named.extend(names_after(&code, prefix));
            named.extend(names_after(&code, &"super::".repeat(depth)));
        }
        let targets = named
            .into_iter()
            .filter_map(|name| modules.get(&name).or_else(|| offered.get(&name)).cloned());
        imports.insert(module.clone(), targets.filter(|target| target != module).collect());
    }
    imports
}

/// Everything that a module imports, directly or not.
fn reached(imports: &Imports, module: &str) -> BTreeSet<String> {
    let (mut found, mut open) = (BTreeSet::new(), vec![module]);
    while let Some(next) = open.pop() {
        open.extend(
            imports[next]
                .iter()
                .filter(|target| found.insert((*target).clone()))
                .map(String::as_str),
        );
    }
    found
}

/// Groups of modules that reach each other.
fn circles(imports: &Imports) -> BTreeSet<Vec<String>> {
    let reached: BTreeMap<&String, BTreeSet<String>> =
        imports.keys().map(|module| (module, self::reached(imports, module))).collect();
    let circle = |(module, reaches): (&&String, &BTreeSet<String>)| {
        let back = reaches
            .iter()
            .filter(|other| reached[other].contains(*module))
            .cloned()
            .collect::<Vec<String>>();
        (!back.is_empty()).then_some(back)
    };
    reached.iter().filter_map(circle).collect()
}

/// The imports of a circle, one a line.
fn told(imports: &Imports, circle: &[String]) -> String {
    let line = |module: &String| {
        let targets: Vec<&str> = imports[module]
            .iter()
            .filter(|target| circle.contains(target))
            .map(String::as_str)
            .collect();
        format!("  {module} imports {}\n", targets.join(", "))
    };
    circle.iter().map(line).collect()
}

#[test]
fn modules_of_a_crate_do_not_import_each_other_in_circles() {
    let scanned: Vec<(String, Imports)> =
        crates().into_iter().map(|(name, file)| (name, imports(&file, "crate::"))).collect();
    assert!(
        scanned.iter().all(|(_, imports)| imports.len() > 2),
        "every crate has modules: {scanned:?}"
    );
    let mut problems = String::new();
    for (name, imports) in &scanned {
        for circle in circles(imports) {
            problems.push_str(&format!("{name} has a circle:\n{}", told(imports, &circle)));
        }
    }
    assert!(problems.is_empty(), "\n{problems}");
}

#[test]
fn circles_are_seen_through_groups_parents_and_names_of_the_root_and_not_in_tests_or_comments() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    write(
        "lib.rs",
        "mod a;\npub mod b;\npub(crate) mod c;\nmod d;\n#[cfg(test)]\nmod tests;\n\npub use \
         c::inner::{Kept, Thing};\n",
    );
    write("a.rs", "use crate::{b::{One, Two}, other};\n");
    write("b/mod.rs", "mod deep;\n");
    write("b/deep.rs", "fn thing() -> super::super::Thing {}\n");
    write(
        "c.rs",
        "// crate::d::Thing\nuse crate::a;\n#[cfg(test)]\nmod tests {\n    use crate::d;\n}\n",
    );
    write("d.rs", "use crate::a;\nuse hms_other::crate_of::c;\n");
    let imports = imports(&folder.path().join("lib.rs"), "crate::");
    assert_eq!(
        circles(&imports),
        BTreeSet::from([["a", "b", "c"].map(str::to_owned).to_vec()]),
        "{imports:?}"
    );
}
