//! Colours and shapes. Most of those of data are Okabe's and Ito's (2008), which can be told apart
//! with every kind of colour vision; states that differ in colour also differ in shape or word.
//!
//! **Contract.** Colours of data are for areas, lines and marks. Text in such a colour goes through
//! [`text`], which keeps it readable on both themes.

mod style;

use egui::{Color32, Rgba, Visuals};
use hms_inspect::session::{Condition, NodeState, ProcessState};
use hms_machine::BreakerState;
use hms_results::plots::CURVE_COLORS;
use hms_sim::world::Carries;

use crate::view::lanes::Look;

pub use style::{Colors, GAP, MARGIN, RADIUS, Size, apply, bold, regular};

/// Bluish green: healthy.
pub const GOOD: Color32 = Color32::from_rgb(0, 158, 115);
/// Vermilion: faults, and what is down.
pub const BAD: Color32 = Color32::from_rgb(213, 94, 0);
/// Orange: detections and beliefs.
pub const BELIEF: Color32 = Color32::from_rgb(230, 159, 0);
/// Sky: starting.
pub const WAITING: Color32 = Color32::from_rgb(86, 180, 233);
/// Purple: paused.
pub const STILL: Color32 = Color32::from_rgb(204, 121, 167);
/// Blue: actions of the stack.
pub const ACTION: Color32 = Color32::from_rgb(0, 114, 178);
/// Crimson: a fault acts.
pub const FAULT: Color32 = Color32::from_rgb(178, 24, 43);
/// Magenta: stuck.
pub const STUCK: Color32 = Color32::from_rgb(231, 41, 138);
/// Yellow: slow.
pub const SLOW: Color32 = Color32::from_rgb(240, 228, 66);
/// Brown: overloaded.
pub const OVERLOADED: Color32 = Color32::from_rgb(166, 118, 29);
/// Violet: degraded, or out of reach.
pub const DEGRADED: Color32 = Color32::from_rgb(117, 112, 179);
/// Grey: a node leads.
pub const LEAD: Color32 = Color32::from_rgb(140, 140, 140);

/// The least contrast of text with its background (WCAG 2.1, level AA).
const CONTRAST: f32 = 4.5;

/// A colour of data as a colour of text: mixed with that of the theme's text as far as it takes to
/// read it on a card.
pub fn text(visuals: &Visuals, color: Color32) -> Color32 {
    let plain = visuals.strong_text_color();
    let mixed = (0..=10).map(|tenth| color.lerp_to_gamma(plain, tenth as f32 / 10.0));
    mixed
        .into_iter()
        .find(|mixed| contrast(*mixed, visuals.panel_fill) >= CONTRAST)
        .unwrap_or(plain)
}

/// Contrast of two opaque colours, 1 to 21 (WCAG 2.1, "contrast ratio").
pub fn contrast(first: Color32, second: Color32) -> f32 {
    let luminance = |color: Color32| {
        let color = Rgba::from(color);
        0.2126 * color.r() + 0.7152 * color.g() + 0.0722 * color.b()
    };
    let first = luminance(first);
    let second = luminance(second);
    (first.max(second) + 0.05) / (first.min(second) + 0.05)
}

/// Colours of curves; further curves differ in their lines.
pub const CURVES: usize = CURVE_COLORS.len();

/// The colour of a curve by its place.
pub fn curve(place: usize) -> Color32 {
    let [red, green, blue] = CURVE_COLORS[place % CURVE_COLORS.len()];
    Color32::from_rgb(red, green, blue)
}

/// The colour of a look.
pub fn look(look: Look) -> Color32 {
    match look {
        Look::Good | Look::Proof => GOOD,
        Look::Waiting => WAITING,
        Look::Still => STILL,
        Look::Bad => BAD,
        Look::Fault => FAULT,
        Look::Belief => BELIEF,
        Look::Action => ACTION,
        Look::Lead => LEAD,
        Look::Stuck => STUCK,
        Look::Slow => SLOW,
        Look::Overloaded => OVERLOADED,
        Look::Degraded => DEGRADED,
    }
}

/// The colour of a span of time in a lane: healthy ones are paler than all others, so that these
/// and marks are visible.
pub fn span(of: Look) -> Color32 {
    look(of).gamma_multiply(if matches!(of, Look::Good) { 0.35 } else { 0.8 })
}

/// What a look means, in the legend.
pub fn look_name(look: Look) -> &'static str {
    match look {
        Look::Good => "up, ready",
        Look::Waiting => "booting, starting",
        Look::Still => "paused",
        Look::Bad => "down; breaker open",
        Look::Fault => "fault active",
        Look::Belief => "suspected, found degraded",
        Look::Action => "recovery action",
        Look::Proof => "verified, serving again",
        Look::Lead => "a node leads",
        Look::Stuck => "stuck",
        Look::Slow => "slow",
        Look::Overloaded => "overloaded",
        Look::Degraded => "degraded, cut off",
    }
}

/// The colour of a condition; none if the state of the host says it already.
pub fn condition(condition: Condition) -> Option<Color32> {
    Some(match condition {
        Condition::Stuck => STUCK,
        Condition::Slow => SLOW,
        Condition::Overloaded => OVERLOADED,
        Condition::Degraded | Condition::CutOff => DEGRADED,
        Condition::Halted => return None,
    })
}

/// The colour of a host.
pub fn node(state: NodeState) -> Color32 {
    match state {
        NodeState::Up => GOOD,
        NodeState::Paused => STILL,
        NodeState::Down => BAD,
    }
}

/// The state of a host, in a word.
pub fn node_name(state: NodeState) -> &'static str {
    match state {
        NodeState::Up => "up",
        NodeState::Paused => "paused",
        NodeState::Down => "down",
    }
}

/// The colour of an agent.
pub fn process(state: ProcessState) -> Color32 {
    match state {
        ProcessState::Ready => GOOD,
        ProcessState::Starting => WAITING,
        ProcessState::Down => BAD,
    }
}

/// The state of a replica, in a word.
pub fn process_name(state: ProcessState) -> &'static str {
    match state {
        ProcessState::Ready => "ready",
        ProcessState::Starting => "starting",
        ProcessState::Down => "down",
    }
}

/// The colour of a message by what it carries.
pub fn carries(carries: Carries) -> Color32 {
    match carries {
        Carries::Stack => WAITING,
        Carries::Request => BELIEF,
        Carries::Reply => GOOD,
        Carries::State => STILL,
    }
}

/// What a message carries, in a word or two.
pub fn carries_name(carries: Carries) -> &'static str {
    match carries {
        Carries::Stack => "between stacks",
        Carries::Request => "request",
        Carries::Reply => "reply",
        Carries::State => "state of a replica",
    }
}

/// A state of a breaker, in a word.
pub fn breaker_name(state: BreakerState) -> &'static str {
    match state {
        BreakerState::Closed => "closed",
        BreakerState::Open => "open",
        BreakerState::HalfOpen => "half-open",
    }
}

/// A line for what is not data.
pub fn faint(visuals: &Visuals) -> Color32 {
    visuals.widgets.noninteractive.bg_stroke.color
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::lanes::LOOKS;

    #[test]
    fn text_in_a_colour_of_data_can_be_read_in_both_themes() {
        for visuals in [Visuals::dark(), Visuals::light()] {
            let looks = LOOKS.into_iter().map(look);
            for color in looks.chain((0..CURVES).map(curve)) {
                let found = contrast(text(&visuals, color), visuals.panel_fill);
                assert!(found >= CONTRAST, "{color:?}: {found} (dark: {})", visuals.dark_mode);
            }
        }
    }

    #[test]
    fn a_colour_that_can_be_read_stays_as_it_is() {
        assert_eq!(text(&Visuals::dark(), BELIEF), BELIEF);
        assert_ne!(text(&Visuals::light(), BELIEF), BELIEF);
    }

    #[test]
    fn no_two_kinds_of_span_share_a_colour() {
        for (place, look) in LOOKS.iter().enumerate() {
            for other in &LOOKS[..place] {
                // A proof is a mark and not a span: half as high as its lane.
                assert!(span(*look) != span(*other) || *look == Look::Proof, "{look:?} {other:?}");
            }
        }
    }
}
