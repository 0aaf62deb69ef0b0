//! The supervision trees of a node's replicas.
//!
//! Replicas of one service that are taken in together share a [tree](super::tree), which says when
//! they restart and with which siblings. It treats them as running from the beginning, so a failed
//! first start is a failure like any other; in OTP it would end the supervisor.

use hms_machine::{AgentId, Context, Instant, Purpose};

use super::SupervisorConfiguration;
use super::tree::{
    Action, ChildId, ChildKind, ChildSpec, ExitReason, Shutdown, Starts, SupervisorSpec, Tree,
};

const JITTER: Purpose = Purpose::named("stack/restart-pause");

#[derive(Clone, Debug, Default)]
pub(super) struct Groups(Vec<Group>);

#[derive(Clone, Debug)]
struct Group {
    tree: Tree,
    /// The children that have not left.
    members: Vec<(AgentId, ChildId)>,
    /// What the tree has asked for and was not handed out yet.
    actions: Vec<Action>,
}

/// What a tree asks for. It waits for [`Groups::started`] or [`Groups::exited`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum GroupAction {
    Start(AgentId),
    Stop(AgentId),
    Kill(AgentId),
    /// It has restarted too often, and these replicas have no group any more.
    GaveUp(Vec<AgentId>),
}

impl Groups {
    /// Adds a group of replicas that have none.
    pub(super) fn add<M>(
        &mut self,
        replicas: &[AgentId],
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        let children = replicas.iter().map(|replica| ChildSpec {
            name: replica.to_string(),
            restart: supervisor.restart,
            shutdown: Shutdown::Within(supervisor.shutdown),
            depends_on: Vec::new(),
            kind: ChildKind::Worker,
        });
        let specification = SupervisorSpec {
            strategy: supervisor.strategy,
            intensity: supervisor.intensity,
            period: supervisor.period,
            backoff: supervisor.backoff_rule(),
            starts: Starts::Together,
            children: children.collect(),
        };
        let mut tree = Tree::new(&specification, cx.draw(JITTER))
            .expect("replicas have names of their own and depend on no sibling");
        // The root is child 0.
        let members: Vec<_> = replicas.iter().copied().zip((1..).map(ChildId)).collect();
        tree.start(cx.now, &mut Vec::new());
        members.iter().for_each(|(_, child)| tree.started(*child, cx.now, &mut Vec::new()));
        self.0.push(Group { tree, members, actions: Vec::new() });
    }

    fn find(&mut self, replica: AgentId) -> Option<(&mut Group, ChildId)> {
        self.0.iter_mut().find_map(|group| {
            let (_, child) = *group.members.iter().find(|(member, _)| *member == replica)?;
            Some((group, child))
        })
    }

    pub(super) fn started(&mut self, replica: AgentId, now: Instant) {
        let Some((group, child)) = self.find(replica) else { return };
        group.tree.started(child, now, &mut group.actions);
    }

    pub(super) fn exited(&mut self, replica: AgentId, now: Instant) {
        let Some((group, child)) = self.find(replica) else { return };
        group.tree.exit(child, ExitReason::Abnormal, now, &mut group.actions);
    }

    /// Gives other rules of restarts to a replica and its group.
    pub(super) fn reconfigure(&mut self, replica: AgentId, new: &SupervisorConfiguration) {
        let Some((group, child)) = self.find(replica) else { return };
        group.tree.reconfigure(child, new);
    }

    /// Lets the next restart of a replica count as its first.
    pub(super) fn forget_restarts(&mut self, replica: AgentId) {
        let Some((group, child)) = self.find(replica) else { return };
        group.tree.forget_restarts(child);
    }

    /// Removes a replica, whose siblings go on without it.
    pub(super) fn leave(&mut self, replica: AgentId, now: Instant) {
        let Some((group, child)) = self.find(replica) else { return };
        group.tree.withdraw(child, now, &mut group.actions);
        group.tree.exit(child, ExitReason::Shutdown, now, &mut group.actions);
        group.members.retain(|(member, _)| *member != replica);
        self.0.retain(|group| !group.members.is_empty());
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.0.iter().filter_map(|group| group.tree.deadline()).min()
    }

    /// Runs the first tree that is due. False if none is.
    pub(super) fn on_timeout(&mut self, now: Instant) -> bool {
        let is_due = |group: &&mut Group| group.tree.deadline().is_some_and(|due| due <= now);
        let Some(group) = self.0.iter_mut().find(is_due) else { return false };
        group.tree.timeout(now, &mut group.actions);
        true
    }

    pub(super) fn next_action(&mut self, now: Instant) -> Option<GroupAction> {
        loop {
            let index = self.0.iter().position(|group| !group.actions.is_empty())?;
            let Group { tree, members, actions } = &mut self.0[index];
            let action = actions.remove(0);
            let (child, wrap): (_, fn(AgentId) -> GroupAction) = match action {
                Action::Start(child) => (child, GroupAction::Start),
                Action::Stop { child, .. } => (child, GroupAction::Stop),
                Action::Kill(child) => (child, GroupAction::Kill),
                Action::GaveUp(_) => {
                    let members = self.0.remove(index).members.into_iter();
                    return Some(GroupAction::GaveUp(members.map(|(one, _)| one).collect()));
                }
            };
            match members.iter().find(|(_, other)| *other == child) {
                Some((replica, _)) => return Some(wrap(*replica)),
                // A replica that has left must not block the others.
                None if matches!(action, Action::Start(_)) => tree.started(child, now, actions),
                None => tree.exit(child, ExitReason::Shutdown, now, actions),
            }
        }
    }
}
