//! The pages of the window.

/// What fills the window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Page {
    /// Examples, import and recent work.
    #[default]
    Start,
    /// The first step: the services and their settings.
    Model,
    /// The second step: a run.
    Simulate,
    /// The third step: a search for better settings.
    Optimize,
    /// The last step: the changes as a patch.
    Export,
    /// The expert panels.
    Inspect,
}

impl Page {
    /// The steps, in order.
    pub const STEPS: [Page; 4] = [Page::Model, Page::Simulate, Page::Optimize, Page::Export];

    /// Its name.
    pub fn title(self) -> &'static str {
        match self {
            Page::Start => "Start",
            Page::Model => "Model",
            Page::Simulate => "Simulate",
            Page::Optimize => "Optimize",
            Page::Export => "Export",
            Page::Inspect => "Inspect",
        }
    }
}
