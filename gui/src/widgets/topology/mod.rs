//! The present state of the cluster: regions, zones, racks, hosts and the agents on them, with
//! state by colour and shape, messages in transit, and broken links. At the bottom are the ingress
//! nodes, where clients connect. Arrows choose a host when the map has the keyboard.
//!
//! Hosts stand in boxes for their racks and zones. The time of a frame goes with the number of
//! hosts and agents.

mod host;
mod links;
mod partition;

use std::collections::BTreeSet;

use egui::{Align2, FontId, Pos2, Rect, Sense, Shape, Stroke, StrokeKind, Ui, Vec2, vec2};
use hms_inspect::session::{Affected, Condition, Flight, NodeState, ProcessState, Truth};
use hms_machine::{AgentId, NodeId};
use hms_sim::cluster::topology::Topology;
use hms_sim::faults::Schedule;
use hms_sim::services::placement::Placement;
use hms_sim::world::Carries;
use links::{arrow, bend, bend_max, cuts};
use partition::Sides;

use super::keys;
use super::legend::entry;
use crate::theme;
use crate::theme::Colors;
use crate::view::View;
use crate::view::run::RunView;

/// What is drawn.
pub struct Picture<'a> {
    /// Where nodes stand.
    pub topology: &'a Topology,
    /// Where agents were deployed.
    pub places: &'a Placement,
    /// Names of the services, by their ids.
    pub services: &'a [String],
    /// The true state.
    pub truth: &'a Truth,
    /// What is up and not well.
    pub affected: &'a [Affected],
    /// The faults, for their names.
    pub schedule: &'a Schedule,
    /// Links that are cut.
    pub cuts: &'a [(NodeId, NodeId)],
    /// Messages in transit.
    pub flights: &'a [Flight],
    /// The selected node.
    pub chosen: Option<NodeId>,
    /// Whether it also shows who suspects whom, which recoveries are open, and where clients connect.
    pub is_detailed: bool,
}

impl<'a> Picture<'a> {
    /// A run that has ended, at the selected instant. Cuts and messages are known once that instant
    /// has been restored.
    pub fn of_run(
        run: &'a RunView,
        view: &'a View,
        truth: &'a Truth,
        affected: &'a [Affected],
    ) -> Self {
        let here = view
            .moment
            .as_ref()
            .filter(|moment| moment.run == run.id && moment.now == view.instant);
        Picture {
            topology: &run.chronicle.topology,
            places: &run.chronicle.places,
            services: &run.services,
            truth,
            affected,
            schedule: &run.chronicle.schedule,
            cuts: here.map_or(&[], |moment| &moment.cuts),
            flights: here.map_or(&[], |moment| &moment.flights),
            chosen: view.node,
            is_detailed: true,
        }
    }

    /// A condition with the name of the fault that causes it.
    fn describe_condition(&self, affected: &Affected) -> String {
        let fault = affected.fault.and_then(|fault| self.schedule.faults.get(fault.index()));
        match (affected.condition, fault) {
            (Condition::Halted, Some(fault)) => fault.name.clone(),
            (condition, Some(fault)) => format!("{}: {}", condition.name(), fault.name),
            (condition, None) => condition.name().to_owned(),
        }
    }

    /// The name of a replica: its service, and its number if there are several.
    fn agent(&self, agent: AgentId) -> String {
        let Some(place) = self.places.agents.get(agent.index()) else { return agent.to_string() };
        let service = &self.services[place.service.index()];
        let is_single = place.replica == 0
            && self.places.agents.iter().filter(|other| other.service == place.service).count()
                == 1;
        if is_single { service.clone() } else { format!("{service} {}", place.replica) }
    }
}

/// The worst condition of a host or ingress node itself, of all that is wrong `here`, or of a
/// process on it.
fn worst<'a>(here: &[&'a Affected], agent: Option<AgentId>) -> Option<&'a Affected> {
    here.iter()
        .copied()
        .filter(|affected| affected.agent == agent)
        .max_by_key(|affected| affected.condition)
}

/// A host's box.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Seat {
    /// The host.
    pub node: NodeId,
    /// Where it is drawn.
    pub rect: Rect,
}

/// A box around hosts, with its name.
#[derive(Clone, Debug, PartialEq)]
pub struct Domain {
    /// Name of the zone or rack.
    pub name: String,
    /// Where it is drawn.
    pub rect: Rect,
    /// Whether it is a zone; else a rack.
    pub zone: bool,
}

/// Height of the strip of ingress nodes.
const INGRESS_HEIGHT: f32 = 26.0;
const HEADING: f32 = 16.0;
/// If there are more suspicions than this, only some have an arrow: when a zone of a large cluster
/// fails, there are tens of thousands.
const ARROWS_MAX: usize = 400;
const GAP: f32 = 6.0;

/// Lays out every host inside `area`: zones beside each other in rows, racks within them.
pub fn seats(topology: &Topology, area: Rect) -> (Vec<Seat>, Vec<Domain>) {
    let zones: Vec<usize> =
        (0..topology.zones()).filter(|zone| !topology.hosts_of_zone(*zone).is_empty()).collect();
    // Hosts have one size, unless that leaves most of a rack empty.
    let largest_rack =
        (0..topology.racks()).map(|rack| topology.hosts_of_rack(rack).len()).max().unwrap_or(0);
    let mut seats = Vec::new();
    let mut domains = Vec::new();
    for (zone, rect) in zones.iter().zip(grid(area, zones.len(), 0.7)) {
        let name = if topology.regions() > 1 {
            let region = topology.region_of(topology.hosts_of_zone(*zone)[0]);
            format!("{} / {}", topology.region_name(region), topology.zone_name(*zone))
        } else {
            topology.zone_name(*zone).to_owned()
        };
        domains.push(Domain { name, rect, zone: true });
        let inside = inner(rect);
        let racks: Vec<usize> = (0..topology.racks())
            .filter(|rack| {
                topology
                    .hosts_of_rack(*rack)
                    .first()
                    .is_some_and(|host| topology.zone_of(*host) == *zone)
            })
            .collect();
        for (rack, rect) in racks.iter().zip(grid(inside, racks.len(), 1.6)) {
            let hosts = topology.hosts_of_rack(*rack);
            let inside = if racks.len() > 1 {
                domains.push(Domain {
                    name: topology.rack_name(*rack).to_owned(),
                    rect,
                    zone: false,
                });
                inner(rect)
            } else {
                rect
            };
            seats.extend(
                hosts
                    .iter()
                    .zip(grid(inside, largest_rack.min(2 * hosts.len()), 1.5))
                    .map(|(node, rect)| Seat { node: *node, rect }),
            );
        }
    }
    (seats, domains)
}

fn inner(rect: Rect) -> Rect {
    Rect::from_min_max(rect.min + vec2(0.0, HEADING - 2.0), rect.max)
}

/// `count` slots in `area`, each about `aspect` times as wide as high.
fn grid(area: Rect, count: usize, aspect: f32) -> Vec<Rect> {
    if count == 0 {
        return Vec::new();
    }
    let fit = |columns: usize| {
        let rows = count.div_ceil(columns);
        let width = area.width() / columns as f32;
        let height = area.height() / rows as f32;
        (width / aspect).min(height)
    };
    let columns = (1..=count).max_by(|left, right| fit(*left).total_cmp(&fit(*right))).unwrap_or(1);
    let rows = count.div_ceil(columns);
    let size = vec2(area.width() / columns as f32, area.height() / rows as f32);
    let slot = |place: usize| {
        let corner =
            area.min + vec2((place % columns) as f32 * size.x, (place / columns) as f32 * size.y);
        Rect::from_min_size(corner, size).shrink(GAP / 2.0)
    };
    (0..count).map(slot).collect()
}

/// Draws the cluster; returns the host that was clicked.
pub fn topology_ui(ui: &mut Ui, size: Vec2, picture: &Picture<'_>) -> Option<NodeId> {
    let (area, response) = ui.allocate_exact_size(size, Sense::click());
    response.widget_info(|| {
        egui::WidgetInfo::labeled(egui::accesskit::Role::Image, true, summary(picture))
    });
    keys::frame(ui, &response);
    let stepped = stepped(picture, keys::arrows(ui, &response));
    if !ui.is_rect_visible(area) {
        return stepped;
    }
    let strip = if picture.is_detailed && picture.topology.nodes() > picture.topology.hosts() {
        INGRESS_HEIGHT
    } else {
        0.0
    };
    let (inside, below) = area.split_top_bottom_at_y(area.bottom() - strip);
    let (seats, domains) = seats(picture.topology, inside);
    let ingress_nodes =
        if picture.is_detailed { ingress_seats(picture.topology, below) } else { Vec::new() };
    let painter = ui.painter_at(area);
    let line = theme::faint(ui.visuals());
    let font = FontId::proportional(11.0);
    for domain in &domains {
        if !domain.zone {
            painter.rect_stroke(domain.rect, 4.0, Stroke::new(1.0, line), StrokeKind::Inside);
        }
        let color = ui.visuals().weak_text_color();
        painter.with_clip_rect(domain.rect).text(
            domain.rect.min + vec2(GAP, 2.0),
            Align2::LEFT_TOP,
            &domain.name,
            font.clone(),
            color,
        );
    }
    let mut centers = vec![None; picture.topology.nodes()];
    seats.iter().for_each(|seat| centers[seat.node.index()] = Some(host::free(seat.rect).center()));
    ingress_nodes.iter().for_each(|seat| centers[seat.node.index()] = Some(seat.rect.center_top()));
    let center = |node: NodeId| centers.get(node.index()).copied().flatten();
    let most = bend_max(seats.iter().map(|seat| host::free(seat.rect)));
    let mut processes = vec![Vec::new(); picture.topology.nodes()];
    let mut lives = vec![false; picture.places.agents.len()];
    for (agent, _, state) in &picture.truth.processes {
        if let Some(lives) = lives.get_mut(agent.index()) {
            *lives |= *state == ProcessState::Ready;
        }
    }
    for (agent, node, state) in &picture.truth.processes {
        // The old process of a replica that moves is drawn until the new one is ready.
        if *state != ProcessState::Down || lives.get(agent.index()) != Some(&true) {
            processes[node.index()].push((*agent, *state));
        }
    }
    let mut wrong = vec![Vec::new(); picture.topology.nodes()];
    for affected in picture.affected {
        wrong[affected.node.index()].push(affected);
    }
    let sides = Sides::of(picture);
    for (from, to) in cuts(picture.cuts).filter(|(from, to)| !sides.separate(*from, *to)) {
        if let Some(from) = center(from)
            && let Some(to) = center(to)
        {
            painter.extend(Shape::dashed_line(
                &bend(from, to, most),
                Stroke::new(1.0, theme::BAD.gamma_multiply(0.6)),
                5.0,
                5.0,
            ));
        }
    }
    let fills: Vec<_> = seats
        .iter()
        .map(|seat| host::draw_box(ui, &painter, picture, seat, &wrong[seat.node.index()]))
        .collect();
    for seat in &ingress_nodes {
        draw_ingress(ui, &painter, picture, seat, worst(&wrong[seat.node.index()], None));
    }
    for flight in picture.flights {
        if let Some(from) = center(flight.from)
            && let Some(to) = center(flight.to)
        {
            draw_flight(&painter, from, to, flight);
        }
    }
    // Across a partition everybody suspects everybody, which the cut says already.
    let suspicions = picture.truth.suspicions.iter();
    let suspicions: Vec<_> =
        suspicions.filter(|(by, of, _)| picture.is_detailed && !sides.separate(*by, *of)).collect();
    for (by, of, justified) in
        suspicions.iter().step_by(suspicions.len().div_ceil(ARROWS_MAX).max(1))
    {
        if let Some(from) = center(*by)
            && let Some(to) = center(*of)
        {
            let color = if *justified { theme::BELIEF } else { theme::STILL };
            arrow(&painter, bend(from, to, most), Stroke::new(1.2, color));
        }
    }
    for (from, to) in moves(picture.truth) {
        // Names stand at the left of a host, so the arrow keeps to its lower right.
        let beside_names = |node: NodeId| {
            let free = host::free(seats.iter().find(|seat| seat.node == node)?.rect);
            Some(free.lerp_inside([0.93, 0.85]))
        };
        if let Some((from, to)) = beside_names(from).zip(beside_names(to)) {
            arrow(&painter, bend(from, to, 0.1 * most), Stroke::new(2.2, Colors::of(ui).accent));
        }
    }
    let suspected = BTreeSet::from_iter(picture.truth.suspicions.iter().map(|(_, node, _)| *node));
    for (seat, fill) in seats.iter().zip(fills) {
        let here = (&processes[seat.node.index()][..], &wrong[seat.node.index()][..]);
        host::draw_contents(ui, &painter, picture, (seat, fill), here);
        host::name(ui, &painter, picture, (seat, fill), suspected.contains(&seat.node));
    }
    sides.draw(ui, &painter, &seats);
    host::hover(&response, picture, &seats);
    let place = response.interact_pointer_pos().filter(|_| response.clicked());
    let clicked = place.and_then(|place| seats.iter().find(|seat| seat.rect.contains(place)));
    stepped.or(clicked.map(|seat| seat.node))
}

/// For each replica that starts on another host than before, both hosts.
fn moves(truth: &Truth) -> impl Iterator<Item = (NodeId, NodeId)> {
    let starting = truth.processes.iter().filter(|(.., state)| *state == ProcessState::Starting);
    starting.take(ARROWS_MAX).filter_map(|(agent, to, _)| {
        let (_, from, _) =
            truth.processes.iter().rfind(|(other, host, _)| other == agent && host != to)?;
        let is_moved = truth.nodes[from.index()] != NodeState::Up
            || truth
                .recoveries
                .iter()
                .any(|(other, rung, _)| other == agent && *rung == hms_machine::Rung::Relocate);
        is_moved.then_some((*from, *to))
    })
}

/// Where the ingress nodes are drawn, beside each other.
fn ingress_seats(topology: &Topology, area: Rect) -> Vec<Seat> {
    let ingress_nodes = topology.hosts()..topology.nodes();
    let width = (area.width() / ingress_nodes.len().max(1) as f32).min(150.0);
    let seat = |(place, node): (usize, usize)| {
        let corner = area.min + vec2(width * place as f32, 3.0);
        Seat {
            node: NodeId::from_index(node),
            rect: Rect::from_min_size(corner, vec2(width - 4.0, (area.height() - 4.0).max(1.0))),
        }
    };
    ingress_nodes.enumerate().map(seat).collect()
}

fn draw_ingress(
    ui: &Ui,
    painter: &egui::Painter,
    picture: &Picture<'_>,
    seat: &Seat,
    surge: Option<&Affected>,
) {
    let name = picture.topology.name(seat.node);
    let (text, color, line) = match surge {
        Some(surge) => {
            let color = theme::condition(surge.condition).unwrap_or(theme::BAD);
            (
                format!("clients: {name}, {}", picture.describe_condition(surge)),
                theme::text(ui.visuals(), color),
                color,
            )
        }
        None => {
            (format!("clients: {name}"), ui.visuals().weak_text_color(), theme::faint(ui.visuals()))
        }
    };
    painter.rect_stroke(seat.rect, 8.0, Stroke::new(1.0, line), StrokeKind::Inside);
    painter.with_clip_rect(seat.rect.shrink(3.0)).text(
        seat.rect.left_center() + vec2(8.0, 0.0),
        Align2::LEFT_CENTER,
        text,
        FontId::proportional(11.0),
        color,
    );
}

/// A message in transit: a dot for messages between stacks, a diamond for requests, a ring for
/// replies, a square for state.
fn draw_flight(painter: &egui::Painter, from: Pos2, to: Pos2, flight: &Flight) {
    let at = from.lerp(to, flight.share);
    let color = theme::carries(flight.carries);
    painter.line_segment([from, at], Stroke::new(0.7, color.gamma_multiply(0.35)));
    match flight.carries {
        Carries::Stack => {
            painter.circle_filled(at, 2.2, color);
        }
        Carries::Request => {
            let corners = [vec2(0.0, -3.6), vec2(3.6, 0.0), vec2(0.0, 3.6), vec2(-3.6, 0.0)]
                .map(|way| at + way);
            painter.add(Shape::convex_polygon(corners.to_vec(), color, Stroke::NONE));
        }
        Carries::Reply => {
            painter.circle_stroke(at, 3.0, Stroke::new(1.4, color));
        }
        Carries::State => {
            painter.rect_filled(Rect::from_center_size(at, Vec2::splat(5.5)), 0.0, color);
        }
    }
}

/// Legend of the messages.
pub fn messages_legend(ui: &mut Ui) {
    ui.horizontal_wrapped(|ui| {
        ui.weak("In flight:");
        for carries in [Carries::Stack, Carries::Request, Carries::Reply, Carries::State] {
            let flight = Flight { from: NodeId(0), to: NodeId(0), carries, share: 1.0 };
            entry(ui, theme::carries_name(carries), |painter, mark| {
                draw_flight(painter, mark.center(), mark.center(), &flight)
            });
        }
    });
}

/// The host to which arrows lead from the chosen one.
fn stepped(picture: &Picture<'_>, [across, down]: [i32; 2]) -> Option<NodeId> {
    let hosts = picture.topology.hosts();
    let by = across + down;
    if by == 0 || hosts == 0 {
        return None;
    }
    let known = picture.chosen.map(|node| node.index()).filter(|node| *node < hosts);
    // From nowhere, the first step leads to the first host, and a step back to the last one.
    let from = known.map_or(if by > 0 { -1 } else { 0 }, |node| node as i64);
    Some(NodeId::from_index((from + i64::from(by)).rem_euclid(hosts as i64) as usize))
}

/// The picture in a sentence, for screen readers.
fn summary(picture: &Picture<'_>) -> String {
    let hosts = picture.topology.hosts();
    let up = picture.truth.nodes[..hosts].iter().filter(|state| **state == NodeState::Up).count();
    let ready = picture.truth.agents_ready();
    let mut text = format!(
        "Cluster: {up} of {hosts} hosts up, {ready} of {} replicas ready, {} active faults, {} \
         messages in flight",
        picture.places.agents.len(),
        picture.truth.faults.len(),
        picture.flights.len()
    );
    for affected in picture.affected.iter().take(8) {
        let of =
            affected.agent.map_or_else(String::new, |agent| format!(", {}", picture.agent(agent)));
        text += &format!(
            "; {}{of} {}",
            picture.topology.name(affected.node),
            picture.describe_condition(affected)
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use egui::pos2;

    use super::*;

    #[test]
    fn lines_between_hosts_in_a_row_stay_on_the_map_and_cross_no_name() {
        let inputs = crate::view::fixture::inputs_of("", "");
        let area = Rect::from_min_size(pos2(0.0, 0.0), vec2(870.0, 140.0));
        let (seats, _) = seats(&Topology::new(inputs.scenario()), area);
        assert!(
            seats.len() == 3 && seats.iter().all(|seat| seat.rect.top() == seats[0].rect.top()),
            "a row: {seats:?}"
        );
        let most = bend_max(seats.iter().map(|seat| host::free(seat.rect)));
        let center = |seat: &Seat| host::free(seat.rect).center();
        for (from, to) in seats
            .iter()
            .flat_map(|from| seats.iter().map(move |to| (from, to)))
            .filter(|(from, to)| from != to)
        {
            for point in bend(center(from), center(to), most) {
                let free = host::free(seats[0].rect);
                assert!(
                    point.y > free.top() && point.y < free.bottom(),
                    "{from:?} to {to:?}: {point:?}"
                );
            }
        }
    }

    #[test]
    fn ingress_nodes_stand_beside_each_other_in_their_strip() {
        let text = include_str!("../../../../experiments/scenarios/quickstart.toml");
        let inputs = hms_inputs::Inputs::from_edited(
            text,
            "",
            std::path::Path::new(""),
            hms_machine::Seed(1),
            Default::default(),
        );
        let topology = Topology::new(inputs.unwrap().scenario());
        let strip = Rect::from_min_size(pos2(0.0, 100.0), vec2(400.0, INGRESS_HEIGHT));
        let seats = ingress_seats(&topology, strip);
        assert_eq!(seats.len(), topology.nodes() - topology.hosts());
        for seat in &seats {
            assert!(strip.contains_rect(seat.rect), "{seat:?}");
            assert!(seat.node.index() >= topology.hosts(), "{seat:?}");
        }
    }

    #[test]
    fn slots_of_a_grid_lie_inside_and_do_not_overlap() {
        let area = Rect::from_min_size(pos2(10.0, 20.0), vec2(300.0, 200.0));
        for count in [1, 2, 7, 100] {
            let slots = grid(area, count, 1.5);
            assert_eq!(slots.len(), count);
            for (place, slot) in slots.iter().enumerate() {
                assert!(area.contains_rect(*slot), "{slot:?}");
                assert!(
                    slots[..place].iter().all(|other| !other.intersects(*slot)),
                    "{count} {slot:?}"
                );
            }
        }
    }
}
