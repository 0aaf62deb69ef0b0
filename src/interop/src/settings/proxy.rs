//! The steps of an export to a proxy that configures all calls to a service together.

use super::directives::Edits;
use super::targets::{self, Readings, Target};
use super::{Export, Request, SystemSettings};
use crate::error::BadInput;
use crate::source::Source;

/// Makes the edits of the files that write the changes of the targets.
type Edit =
    fn(&Request<'_>, &[&Source], &mut [Target<String>], &mut Export) -> Result<Edits, BadInput>;

/// What differs between such proxies.
pub(super) struct Proxy {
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
        let mut before = self.read_settings(&sources)?;
        let mut targets =
            targets::assign_to_backends(request, &before, self.backend_word, &mut export);
        let fragment;
        if request.files.is_empty() {
            fragment = (self.empty_fragment)(&targets);
            sources = vec![&fragment];
            before = self.read_settings(&sources)?;
        }
        let edited = (self.edit)(request, &sources, &mut targets, &mut export)?.apply(&sources);
        let after = self.read_settings(&Vec::from_iter(&edited))?;
        let readings = Readings { before: &before, after: &after };
        targets::report(request, &targets, &readings, self.name, &mut export);
        export.files = targets::changed_files(request, &sources, edited);
        Ok(export)
    }

    fn read_settings(&self, sources: &[&Source]) -> Result<SystemSettings, BadInput> {
        let mut found = SystemSettings::default();
        (self.read)(sources, &mut found)?;
        Ok(found)
    }
}
