//! Routing of alerts: a tree of routes decides the receiver, the delay and the grouping, as in
//! Prometheus' Alertmanager.
//!
//! An alert is matched from the root down. At each matching route, its branches are tried in order
//! up to the first that takes the alert, or further if that branch has `onward`. If no branch takes
//! it, the route itself does.

use hms_machine::{Duration, Severity};

use super::{Alert, AlertConfiguration, Label, Matcher};
use crate::health::checks::SubjectKind;

/// The receivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Receiver {
    /// Restarts and moves agents.
    Supervisor,
    /// Cuts callers off.
    Breaker,
    /// A person, who gets what no route of the user takes.
    Operator,
    /// The receiver of a user's route, by the position of the first route that names it.
    Named(usize),
}

/// A route as a stack file states it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertRoute {
    /// The name of the receiver.
    pub receiver: String,
    /// It takes alerts of this severity or worse.
    pub severity: Severity,
    /// One of [`AlertRoute::SUBJECTS`]; `None` for all of them.
    pub subject: Option<&'static str>,
}

impl AlertRoute {
    /// The kinds of subject that a route can select.
    pub const SUBJECTS: [&str; 3] = ["replica", "host", "service"];

    fn matchers(&self) -> impl Iterator<Item = Matcher> {
        let kinds: &[Option<SubjectKind>] = match self.subject {
            Some("replica") => &[Some(SubjectKind::Agent), Some(SubjectKind::Peer)],
            Some("host") => &[Some(SubjectKind::Node)],
            Some(_) => &[Some(SubjectKind::Service)],
            None => &[None],
        };
        kinds.iter().map(|kind| Matcher { severity_min: Some(self.severity), kind: *kind })
    }
}

impl Receiver {
    /// Its name, given the user's routes; `None` for the parts of the stack itself.
    pub(crate) fn name(self, routes: &[AlertRoute]) -> Option<&str> {
        match self {
            Receiver::Supervisor | Receiver::Breaker => None,
            Receiver::Operator => Some("operator"),
            Receiver::Named(position) => Some(&routes[position].receiver),
        }
    }
}

/// A branch of the tree.
#[derive(Clone, Debug, PartialEq)]
pub struct Route {
    /// Which alerts go here.
    pub matches: Matcher,
    /// The receiver.
    pub receiver: Receiver,
    /// Alerts with the same values of these labels are sent together.
    pub group_by: Vec<Label>,
    /// How long a new group waits for more.
    pub wait: Duration,
    /// Least time between two notifications of a group.
    pub interval: Duration,
    /// An alert that lasts is sent again after this time.
    pub repeat: Duration,
    /// Whether the next branch is tried too.
    pub onward: bool,
    /// Finer routes, tried in order.
    pub branches: Vec<Route>,
}

impl Route {
    /// Supervisors are notified of agents and nodes, and breakers of peers, at once; operators of
    /// everything, grouped by zone and node.
    pub fn standard(configuration: &AlertConfiguration) -> Route {
        let AlertConfiguration {
            group_wait: wait,
            group_interval: interval,
            repeat_interval: repeat,
            ..
        } = *configuration;
        let operator = Route {
            matches: Matcher::default(),
            receiver: Receiver::Operator,
            group_by: vec![Label::Zone, Label::Node],
            wait,
            interval,
            repeat,
            onward: false,
            branches: Vec::new(),
        };
        let at_once = |receiver, kind| Route {
            matches: Matcher { kind: Some(kind), ..Matcher::default() },
            receiver,
            group_by: vec![Label::Node, Label::Agent],
            wait: Duration::ZERO,
            interval: Duration::ZERO,
            onward: true,
            ..operator.clone()
        };
        let branches = vec![
            at_once(Receiver::Supervisor, SubjectKind::Agent),
            at_once(Receiver::Supervisor, SubjectKind::Node),
            at_once(Receiver::Breaker, SubjectKind::Peer),
            operator.clone(),
        ];
        Route { branches, ..operator }
    }

    /// The standard tree, in which the first of these routes that fits takes an alert from the operator.
    pub fn with_routes(configuration: &AlertConfiguration, routes: &[AlertRoute]) -> Route {
        let mut root = Route::standard(configuration);
        let operator = root.branches.pop().expect("the last branch is the operator's");
        for route in routes {
            let first = routes.iter().position(|other| other.receiver == route.receiver);
            let receiver = first.map_or(Receiver::Operator, Receiver::Named);
            root.branches.extend(route.matchers().map(|matches| Route {
                matches,
                receiver,
                ..operator.clone()
            }));
        }
        root.branches.push(operator);
        root
    }

    /// Passes on every route that takes an alert, with its number in order of walking.
    pub(super) fn walk<'a>(&'a self, alert: &Alert, report: &mut impl FnMut(u32, &'a Route)) {
        self.take(0, alert, report);
    }

    fn take<'a>(
        &'a self,
        number: u32,
        alert: &Alert,
        report: &mut impl FnMut(u32, &'a Route),
    ) -> bool {
        if !self.matches.matches(alert) {
            return false;
        }
        let (mut taken, mut next) = (false, number + 1);
        for branch in &self.branches {
            if branch.take(next, alert, report) {
                taken = true;
                if !branch.onward {
                    break;
                }
            }
            next += branch.size();
        }
        if !taken {
            report(number, self);
        }
        true
    }

    fn size(&self) -> u32 {
        1 + self.branches.iter().map(Route::size).sum::<u32>()
    }
}
