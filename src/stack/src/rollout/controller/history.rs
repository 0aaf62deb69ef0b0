//! The history of a leader, built at its first use.
//!
//! Its schema declares and checks every parameter, which takes as long as a simulated second of a
//! small cluster. Most leaders never get a push.

use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

use hms_rollout::{History, Revision};

use crate::{Configuration, document};

/// A [`History`] that may not be built yet.
#[derive(Clone, Debug)]
pub(super) struct LazyHistory {
    installed: Arc<Configuration>,
    revisions: Vec<Revision>,
    history: OnceLock<History>,
}

impl LazyHistory {
    /// `None` if there are no revisions, or the installed configuration is not valid.
    pub(super) fn resume(installed: &Arc<Configuration>, revisions: Vec<Revision>) -> Option<Self> {
        let is_sure = !revisions.is_empty() && document::has_schema(installed);
        let lazy =
            LazyHistory { installed: Arc::clone(installed), revisions, history: OnceLock::new() };
        if is_sure {
            return Some(lazy);
        }
        Some(LazyHistory { history: lazy.build()?.into(), ..lazy })
    }

    pub(super) fn replace(&mut self, history: History) {
        self.history = history.into();
    }

    fn build(&self) -> Option<History> {
        History::resume(document::schema(&self.installed).ok()?, self.revisions.clone())
    }
}

impl Deref for LazyHistory {
    type Target = History;

    fn deref(&self) -> &History {
        self.history.get_or_init(|| self.build().expect("a history that may fail is built at once"))
    }
}

impl DerefMut for LazyHistory {
    fn deref_mut(&mut self) -> &mut History {
        let _: &History = self;
        self.history.get_mut().expect("reading the history has built it")
    }
}
