//! The addresses in a Spring application's own file, which give calls between workloads.
//!
//! Values may hold passwords. They are only compared with the names of Services, never copied.

use super::SystemSettings;
use super::kubernetes::{Manifests, hosts};
use super::recorder::note;
use super::resilience4j::{Properties, application_name, without_placeholder};
use super::unread::is_of_calls;
use crate::error::BadInput;
use crate::note::NoteKind;
use crate::source::Source;

/// Whether this is the main file of an application, and has a URL or a pool. A malformed one
/// counts, so that its cause is told.
pub(super) fn recognize(source: &Source) -> bool {
    let name = source.name.rsplit(['/', '\\']).next();
    matches!(name, Some("application.properties" | "application.yml" | "application.yaml"))
        && (source.text.contains("://") || source.text.contains("tomcat"))
        && !super::kubernetes::recognize(source)
        && (application_of(source).is_some() || Properties::parse(source).is_err())
}

/// `spring.application.name`, or else the name of the module's folder.
pub(crate) fn application_of(source: &Source) -> Option<String> {
    let module = || source.name.rsplit(['/', '\\']).skip_while(|folder| *folder != "src").nth(1);
    application_name(&Properties::parse(source).ok()?).or_else(|| module().map(str::to_owned))
}

pub(super) fn read_calls(
    sources: &[Source],
    manifests: &Manifests,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    for source in sources.iter().filter(|source| recognize(source)) {
        let file = Properties::parse(source)?;
        for property in &file.all {
            let key = property.path.join(".");
            if is_of_calls(&key) && !key.starts_with("resilience4j") {
                let text = format!("Spring: `{}` is not modelled", key.escape_debug());
                found.unread.add_significant(text, property.place.clone());
            }
        }
        // That reader names the profiles of its files.
        if !super::resilience4j::recognize(source) {
            for place in &file.profiles {
                found.unread.add_significant("the settings of a Spring profile", place.clone());
            }
        }
        // Traces show the calls better.
        if found.operations.is_empty() && source.text.contains("://") {
            add_calls(source, &file, manifests, found);
        }
    }
    Ok(())
}

fn add_calls(
    source: &Source,
    file: &Properties<'_>,
    manifests: &Manifests,
    found: &mut SystemSettings,
) {
    let directory = &manifests.directory;
    let name = application_of(source).and_then(|name| directory.find(&name));
    let Some(index) = found.services.iter().position(|service| Some(&*service.name) == name) else {
        let text = "the addresses of a Spring application that is no workload of the files";
        return note(found, NoteKind::Ignored, source.place(0), text.to_owned());
    };
    for property in &file.all {
        let place = || property.place.clone();
        for (scheme, host) in hosts(&property.path.join("_"), without_placeholder(&property.value))
        {
            // `lb://` has the name of an application, in any case.
            let callee =
                if scheme == "lb" { directory.find(host) } else { directory.resolve(host, None) };
            let caller = &mut found.services[index];
            match callee.filter(|callee| directory.has_pods(callee)) {
                Some(callee)
                    if callee != caller.name
                        && caller.calls.iter().all(|called| called != callee) =>
                {
                    caller.calls.push(callee.to_owned());
                    let text = format!("{} calls {callee}, by its default profile", caller.name);
                    note(found, NoteKind::Assumed, place(), text);
                }
                None if !scheme.is_empty() => {
                    let text = format!("Spring: {} has an address of no workload", caller.name);
                    note(found, NoteKind::Ignored, place(), text);
                }
                Some(_) | None => {}
            }
        }
    }
}
