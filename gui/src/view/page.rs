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
    /// Sweeps, and comparisons of algorithms.
    Experiments,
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
            Page::Experiments => "Experiments",
            Page::Inspect => "Inspect",
        }
    }
}

/// What the page Simulate shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tab {
    /// The run on the service graph.
    #[default]
    Services,
    /// The run on the map of hosts, also while it is in progress.
    Hosts,
    /// The phases of one fault, beside those of the compared run.
    OneFault,
    /// The error rate over time, and each change of the running configuration.
    Learning,
    /// All figures of the run.
    Figures,
    /// The review of the model.
    Risks,
    /// The user's script, beside its runs.
    Policy,
}

impl Tab {
    /// All, with their titles.
    pub const ALL: [(Tab, &str); 7] = [
        (Tab::Services, "Services"),
        (Tab::Hosts, "Hosts"),
        (Tab::OneFault, "One fault"),
        (Tab::Learning, "Learning"),
        (Tab::Figures, "Figures"),
        (Tab::Risks, "Risks"),
        (Tab::Policy, "Policy"),
    ];
}
