//! The pages of the window.

/// What fills the window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Page {
    /// Examples and import.
    #[default]
    Start,
    /// The first step: the services and their settings.
    Model,
    /// The second step: a run.
    Simulate,
    /// The third step: the form of a search for better settings.
    Optimize,
    /// The result of a search, or its progress.
    Search,
    /// The last step: the changes as a patch.
    Export,
    /// Sweeps.
    Experiments,
    /// All searches, sweeps and runs, and the charts of the ticked searches.
    Results,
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
            Page::Search => "Result",
            Page::Export => "Export",
            Page::Experiments => "Experiments",
            Page::Results => "Results",
        }
    }
}

/// What the page Simulate shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tab {
    /// The run on the service graph.
    #[default]
    Services,
    /// The run on the map of hosts, also while it is in progress, with time travel and forks.
    Hosts,
    /// What happened when, and the chain of each incident.
    Timeline,
    /// The phases of one fault, beside those of the compared run.
    OneFault,
    /// The error rate over time, and each change of the running configuration.
    Learning,
    /// All figures of the run.
    Figures,
    /// The targets for healing, measured over several seeds of the model.
    Scorecard,
    /// Queries of what the nodes have counted.
    Metrics,
    /// The review of the model.
    Risks,
    /// The user's script, beside its runs.
    Policy,
}

impl Tab {
    /// The row of tabs.
    pub const ROW: [Tab; 8] = [
        Tab::Services,
        Tab::Hosts,
        Tab::Timeline,
        Tab::OneFault,
        Tab::Learning,
        Tab::Figures,
        Tab::Risks,
        Tab::Policy,
    ];

    /// The tabs that Figures offers besides its own figures.
    pub const WITHIN_FIGURES: [Tab; 2] = [Tab::Scorecard, Tab::Metrics];

    /// All tabs, those of the row first.
    pub fn all() -> impl Iterator<Item = Tab> {
        Tab::ROW.into_iter().chain(Tab::WITHIN_FIGURES)
    }

    /// The tab of the row that is marked while this one is shown.
    pub fn in_row(self) -> Tab {
        if Tab::WITHIN_FIGURES.contains(&self) { Tab::Figures } else { self }
    }

    /// Its name.
    pub fn title(self) -> &'static str {
        match self {
            Tab::Services => "Services",
            Tab::Hosts => "Hosts",
            Tab::Timeline => "Timeline",
            Tab::OneFault => "One fault",
            Tab::Learning => "Learning",
            Tab::Figures => "Figures",
            Tab::Scorecard => "Scorecard",
            Tab::Metrics => "Metrics",
            Tab::Risks => "Risks",
            Tab::Policy => "Policy",
        }
    }
}
