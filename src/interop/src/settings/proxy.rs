//! What proxies share that configure all calls to a service together: their lists of conditions
//! for a retry, and the steps of an export.

use hms_machine::sorted::SortedSet;

use super::directives::Edits;
use super::recorder::note;
use super::targets::{self, Readings, Target};
use super::{Export, KnownOperation, Request, System, SystemSettings};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::source::{Place, Source};

/// The conditions that repeat a request which a server has received.
pub(super) const RESENDS: [&str; 4] =
    ["retry.resets", "retry.timeouts", "retry.errors", "retry.unavailable"];

/// The limit that gives equal servers the room of all these, with the source of the lowest. `None`
/// if one has the limit 0, which means none.
pub(super) fn mean_limit<T>(limits: impl Iterator<Item = (u32, T)>) -> Option<(u32, T)> {
    let limits: Vec<_> = limits.collect();
    let sum: u64 = limits.iter().map(|(limit, _)| u64::from(*limit)).sum();
    let mean = sum.checked_div(limits.len() as u64)?;

    let (lowest, source) = limits.into_iter().min_by_key(|(limit, _)| *limit)?;
    (lowest > 0).then_some((mean as u32, source))
}

/// Why no limit is written. The model has only their mean, so a higher one may still lower some.
pub(super) const UNEQUAL_LIMITS: &str =
    "the servers have different limits, and the model has only one; edit them by hand";

pub(super) fn is_resend(key: &str) -> bool {
    RESENDS.contains(&key)
}

/// Adds a word to a list of conditions, or removes it. The others keep their order.
pub(super) fn switch_word<'a>(words: &mut Vec<&'a str>, word: &'a str, on: bool) {
    if !on {
        words.retain(|other| *other != word);
    } else if !words.contains(&word) {
        words.push(word);
    }
}

/// Says where the model differs from a list of retried statuses. Other words are skipped.
pub(super) fn note_statuses<'a>(
    found: &mut SystemSettings,
    service: &str,
    words: impl IntoIterator<Item = &'a str>,
    place: Place,
) {
    let mut statuses: SortedSet<u16> = words.into_iter().flat_map(str::parse).collect();
    let text = match (statuses.remove(&500), statuses.remove(&503)) {
        (true, false) => {
            Some(format!("status 503 of `{service}` is retried too, although only 500 is listed"))
        }
        (false, true) => Some(format!(
            "errors of `{service}` are retried only if its `error_status` is 503, since 500 is \
             not listed"
        )),
        _ => None,
    };
    if let Some(text) = text {
        note(found, NoteKind::Assumed, place.clone(), text);
    }
    if !statuses.is_empty() {
        let list = Vec::from_iter(statuses.iter().map(u16::to_string)).join(", ");
        let text =
            format!("retries of status {list}: in the model, `{service}` fails with 500 or 503");
        note(found, NoteKind::Ignored, place, text);
    }
}

/// Makes a proxy a system of the baseline, so that calls get its defaults. Other files had
/// `declared` services before it was read.
pub(super) fn add_system(found: &mut SystemSettings, system: System, declared: usize) {
    let name = system.name();
    if declared > 0 && found.services.len() == declared {
        let text = format!("the files of {name}, which pass no requests to a service");
        return found.notes.push(Note::new(NoteKind::Ignored, text, None));
    }
    if found.services[..declared].iter().any(|service| !service.calls.is_empty()) {
        let text = format!(
            "calls from other services to the backends of {name} pass it too; if they do not, \
             import its files apart"
        );
        found.notes.push(Note::new(NoteKind::Assumed, text, None));
    }
    found.systems.push(system);
}

/// Makes the edits of the files that write the changes of the targets.
type Edit =
    fn(&Request<'_>, &[&Source], &mut [Target<String>], &mut Export) -> Result<Edits, BadInput>;

/// What differs between such proxies.
pub(super) struct Proxy {
    pub(super) system: System,
    /// Whether a key can differ between the operations of a service.
    pub(super) is_of_route: fn(&str) -> bool,
    /// Whether it cannot.
    pub(super) is_of_backend: fn(&str) -> bool,
    /// Its name in messages.
    pub(super) name: &'static str,
    /// Its word for the servers of one service.
    pub(super) backend_word: &'static str,
    pub(super) recognize: fn(&Source) -> bool,
    pub(super) read: fn(&[&Source], &mut SystemSettings) -> Result<(), BadInput>,
    /// A file without settings, which is edited if the user gives none.
    pub(super) empty_fragment: fn(&[Target<String>]) -> Source,
    pub(super) edit: Edit,
}

impl Proxy {
    /// Edits the files, and reads them again to find what applies.
    pub(super) fn export(&self, request: &Request<'_>) -> Result<Export, BadInput> {
        let mut export = Export::default();
        let mut sources: Vec<&Source> =
            request.files.iter().filter(|file| (self.recognize)(file)).collect();
        let mut before = self.read_settings(request, &sources)?;
        let mut targets = targets::assign_to_backends(request, &before, self, &mut export);
        let fragment;
        if request.files.is_empty() {
            fragment = (self.empty_fragment)(&targets);
            sources = vec![&fragment];
            before = self.read_settings(request, &sources)?;
        }
        let edited = (self.edit)(request, &sources, &mut targets, &mut export)?.apply(&sources);
        let after = self.read_settings(request, &Vec::from_iter(&edited))?;
        let readings = Readings { before: &before, after: &after };
        targets::report(request, &targets, &readings, self.name, &mut export);
        export.files = targets::changed_files(request, &sources, edited);
        Ok(export)
    }

    fn read_settings(
        &self,
        request: &Request<'_>,
        sources: &[&Source],
    ) -> Result<SystemSettings, BadInput> {
        let mut found = SystemSettings::default();
        let plain_names = targets::plain_names(request);
        let mut seen = SortedSet::new();
        for call in request.calls {
            let service = if request.files.is_empty() { &plain_names[&*call.to] } else { &call.to };
            if let Some(name) = call.operation.as_deref()
                && seen.insert((service, name))
            {
                found.operations.push(KnownOperation {
                    service: service.clone(),
                    name: name.to_owned(),
                    wire: call.wire.clone(),
                });
            }
        }
        (self.read)(sources, &mut found)?;
        Ok(found)
    }
}
