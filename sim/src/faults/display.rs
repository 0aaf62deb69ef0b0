//! Schedules as tables for readers.

use std::fmt::{self, Display};

use hms_machine::{AgentId, NodeId};
use hms_scenario::model::{FaultKind, PartitionShape};

use super::{Schedule, ScheduledFault, Victims};

/// Ids beyond this many are counted instead of listed.
const IDS_SHOWN: usize = 8;

const HEADINGS: [&str; 6] = ["id", "start", "end", "fault", "kind", "victims"];

/// A table with a line per fault; the last two columns are as wide as they need.
impl Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rows = vec![HEADINGS.map(str::to_owned)];
        rows.extend(self.faults.iter().map(fields));
        let widths: [usize; HEADINGS.len()] = std::array::from_fn(|column| {
            rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0)
        });
        for row in &rows {
            let mut line = String::new();
            for (field, width) in row.iter().zip(widths) {
                line.push_str(&format!("{field:width$}  "));
            }
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}

fn fields(fault: &ScheduledFault) -> [String; HEADINGS.len()] {
    let end = match fault.end {
        None => "never".to_owned(),
        Some(end) if end == fault.start => "at once".to_owned(),
        Some(end) => end.to_string(),
    };
    let name = match &fault.group {
        None => fault.name.clone(),
        Some(group) => format!("{} [{group}]", fault.name),
    };
    let mut kind = fault.kind.description();
    if let FaultKind::Partition(shape) = &fault.kind {
        kind = format!("{kind}: {}", describe_shape(shape));
    }
    [fault.id.to_string(), fault.start.to_string(), end, name, kind, fault.victims.to_string()]
}

impl Display for Victims {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Victims::Nodes(nodes) => f.write_str(&list(nodes)),
            Victims::Agents(agents) => f.write_str(&list::<AgentId>(agents)),
            Victims::Load(load) => write!(f, "load {load}"),
            Victims::Service(service) => write!(f, "{service}"),
            Victims::Links { from, to, both } => {
                write!(f, "{} {} {}", list(from), if *both { "<->" } else { "->" }, list(to))
            }
            Victims::Cluster => f.write_str("cluster"),
        }
    }
}

fn list<T: Display>(ids: &[T]) -> String {
    let shown: Vec<_> = ids.iter().take(IDS_SHOWN).map(T::to_string).collect();
    let more = ids.len() - shown.len();
    if more == 0 { shown.join(" ") } else { format!("{} and {more} more", shown.join(" ")) }
}

fn describe_shape(shape: &PartitionShape) -> String {
    match shape {
        PartitionShape::Sides(sides) => {
            sides.iter().map(|side| list::<NodeId>(side)).collect::<Vec<_>>().join(" | ")
        }
        PartitionShape::OneWay { from, to } => format!("{} -x> {}", list(from), list(to)),
        PartitionShape::Partial { one, other } => format!("{} <x> {}", list(one), list(other)),
        PartitionShape::Isolate(node) => format!("{node} alone"),
        PartitionShape::MajoritiesRing => "majorities ring".to_owned(),
        PartitionShape::Bridge(node) => format!("bridge {node}"),
        PartitionShape::Flapping { shape, on, off } => {
            format!("{} ({on} on, {off} off)", describe_shape(shape))
        }
    }
}
