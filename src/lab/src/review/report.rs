//! A review as a table, as Markdown and as JSON.

use std::fmt::Write as _;

use hms_interop::source::Place;
use hms_machine::format::counted;
use hms_machine::sorted::SortedSet;
use hms_results::markdown::{code, plain};
use hms_study::outcomes::Fault;

use super::result::{Cell, Finding, Kind, Remark, Review};

/// The most changes or remarks that a report lists. JSON has them all.
const REMARKS_SHOWN: usize = 20;
const NOT_JUDGED: &str = "Not judged";
/// Likewise, the most bytes of a remark on what was not judged.
const REMARK_LENGTH: usize = 300;

impl Cell {
    /// Its error rate in percent, without the unit: `4.2`, or `4.2 → 38`.
    pub fn text(&self) -> String {
        let number = |share: f64| match 100.0 * share {
            percent @ 0.05..9.95 => format!("{percent:.1}"),
            percent => format!("{percent:.0}"),
        };
        match self.after {
            Some(after) if self.differs => format!("{} → {}", number(self.before), number(after)),
            Some(_) | None => number(self.before),
        }
    }

    fn marked(&self) -> String {
        self.text() + if self.is_long { "*" } else { "" } + if self.is_harmed { " ▲" } else { "" }
    }
}

impl Finding {
    /// Its sentence, after what it is about.
    pub fn title(&self) -> String {
        match self.kind {
            Kind::New => format!("New: {}", self.sentence),
            Kind::Better => format!("Better: {}", self.sentence),
            Kind::Risk => self.sentence.clone(),
        }
    }
}

impl Review {
    /// The object of `hms review --json`.
    pub fn to_json(&self) -> serde_json::Value {
        let mut object = serde_json::json!(self);
        object["markdown"] = self.to_markdown().into();
        object
    }

    /// The cells of the matrix with their positions: one for each service and kind of fault. A cell
    /// beyond the model's own episodes appears only with harm or a finding.
    pub fn matrix(&self) -> Vec<(usize, &Cell)> {
        let cells: Vec<_> = self.cells.iter().enumerate().collect();
        let mut shown = Vec::new();
        for lengths in cells.chunk_by(|(_, cell), (_, next)| {
            cell.service == next.service && cell.fault == next.fault
        }) {
            let harmed = lengths.iter().find(|(_, cell)| cell.is_harmed);
            let found = (lengths.iter())
                .find(|(position, _)| self.findings.iter().any(|found| found.cell == *position));
            let usual = lengths.iter().find(|(_, cell)| !cell.is_added);
            shown.extend(harmed.or(found).or(usual));
        }
        shown
    }

    fn shown_cells(&self) -> impl Iterator<Item = &Cell> {
        self.matrix().into_iter().map(|(_, cell)| cell)
    }

    /// The kinds of fault that affect a single service.
    pub fn columns(&self) -> Vec<Fault> {
        let of_services = self.shown_cells().filter(|cell| cell.service.is_some());
        Vec::from_iter(SortedSet::from_iter(of_services.map(|cell| cell.fault)))
    }

    /// What the figures of the matrix are, and those of the whole system.
    pub fn caption(&self) -> String {
        let whole = self.shown_cells().filter(|cell| cell.service.is_none());
        let whole =
            Vec::from_iter(whole.map(|cell| format!("{} {}", cell.fault.title(), cell.marked())));
        let marks = if self.changes.is_empty() {
            ""
        } else {
            ", before → after; ▲ confirmed harm, * longer run"
        };
        let is_scaled = self.cells.iter().any(|cell| cell.is_scaled);
        let size = if is_scaled {
            "\nMost of this table was simulated with fewer requests, but the findings with all."
        } else {
            ""
        };
        let left_out = match self.services_left_out {
            0 => String::new(),
            count => format!(
                "\nNo fault was tried at {}: they are far from the change, or outside its sample.",
                counted(count, "service")
            ),
        };
        let further = match self.cells.len() - self.matrix().len() {
            0 => String::new(),
            count => format!(
                "\nAlso tried: {} with rare faults or other lengths, which --json lists.",
                counted(count, "cell")
            ),
        };
        let missing =
            self.missing_episodes.as_ref().map_or_else(String::new, |note| format!("{note}\n"));
        format!(
            "{missing}Users' error rate in % over a run with one fault{marks}.{size}{further}{left_out}\nWhole system: {}.",
            whole.join("; ")
        )
    }

    /// The headings of the matrix, and a row for each service.
    pub fn table(&self) -> Vec<Vec<String>> {
        let columns = self.columns();
        let headings = ["service"].into_iter().chain(columns.iter().map(|fault| fault.title()));
        let mut rows = vec![headings.map(str::to_owned).collect()];
        let shown: Vec<_> = self.shown_cells().collect();
        for cells in shown.chunk_by(|cell, next| cell.service == next.service) {
            let Some(service) = cells[0].service.clone() else { continue };
            let text = |fault: &Fault| {
                cells
                    .iter()
                    .find(|cell| cell.fault == *fault)
                    .map_or_else(|| "–".to_owned(), |cell| cell.marked())
            };
            rows.push([service].into_iter().chain(columns.iter().map(text)).collect());
        }
        rows
    }

    /// What was not judged and what was changed, each under its heading if there is any.
    pub fn whole_lists(&self) -> Vec<(&'static str, Vec<Remark>)> {
        let changes = |is_accepted| {
            let listed = self.changes.iter().filter(|change| change.is_accepted == is_accepted);
            listed
                .map(|change| Remark { text: change.text.clone(), place: change.place.clone() })
                .collect()
        };
        let mut lists = vec![
            ("Blocked", self.blocked.clone()),
            (NOT_JUDGED, self.not_judged.clone()),
            ("Simulated changes", changes(false)),
            ("Accepted", changes(true)),
            ("Notes", self.notes.clone()),
        ];
        lists.retain(|(_, remarks)| !remarks.is_empty());
        lists
    }

    /// The same, as short as a terminal needs them.
    pub fn lists(&self) -> Vec<(&'static str, Vec<Remark>)> {
        let mut lists = self.whole_lists();
        for (_, remarks) in lists.iter_mut().filter(|(heading, _)| *heading == NOT_JUDGED) {
            *remarks = remarks.iter().map(shortened).collect();
        }

        for (_, remarks) in lists.iter_mut().filter(|(_, remarks)| remarks.len() > REMARKS_SHOWN) {
            let more = remarks.split_off(REMARKS_SHOWN).len();
            remarks
                .push(Remark { text: format!("and {more} more, which --json lists"), place: None });
        }
        lists
    }

    /// A comment for a pull request.
    pub fn to_markdown(&self) -> String {
        let placed = |text: &str, place: &Option<Place>| match place {
            Some(place) => format!("{} ({})", prose(text), literal(&place.to_string())),
            None => prose(text),
        };
        let mut text = format!(
            "### HMS review of {}\n\n**{}**\n",
            prose(&self.scenario),
            prose(&self.headline)
        );
        for (finding, number) in self.findings.iter().zip(1..) {
            let _ = writeln!(
                text,
                "\n{number}. **{}** {}",
                prose(&finding.title()),
                prose(&finding.cost)
            );
            let details = [
                finding.why.as_deref().map(prose),
                finding.setting.as_ref().map(|setting| placed(setting, &finding.place)),
                Some(format!("Replay: {}", literal(&finding.replay))),
                finding.accept.as_ref().map(|id| format!("If it is intended: `--accept {id}`")),
            ];
            for detail in details.into_iter().flatten() {
                let _ = writeln!(text, "   - {detail}");
            }
        }
        for (heading, remarks) in self.lists() {
            let _ = writeln!(text, "\n**{heading}**\n");
            for remark in remarks {
                let _ = writeln!(text, "- {}", placed(&remark.text, &remark.place));
            }
        }
        if self.cells.is_empty() {
            return text;
        }
        let _ = writeln!(
            text,
            "\n<details><summary>All faults</summary>\n\n{}\n",
            plain(&self.caption())
        );
        for (index, row) in self.table().iter().enumerate() {
            let _ = writeln!(text, "| {} | {} |", prose(&row[0]), row[1..].join(" | "));
            if index == 0 {
                let _ = writeln!(text, "|---|{}", "--:|".repeat(row.len() - 1));
            }
        }
        text + "\n</details>\n"
    }
}

/// Plain text in which a word joiner also keeps a name from becoming a link.
fn prose(text: &str) -> String {
    ["#", ":/", "www"]
        .iter()
        .fold(plain(text), |text, mark| text.replace(mark, &format!("{mark}\u{2060}")))
}

/// A code span, or prose for a text that cannot be one.
fn literal(text: &str) -> String {
    Some(code(text)).filter(|span| span.starts_with('`')).unwrap_or_else(|| prose(text))
}

/// A remark without the end of a long list.
fn shortened(remark: &Remark) -> Remark {
    let mut text = remark.text.clone();
    if text.len() > REMARK_LENGTH
        && let Some(end) = text[..text.floor_char_boundary(REMARK_LENGTH)].rfind(", ")
    {
        text.replace_range(end.., " and more, which --json lists.");
    }
    Remark { text, place: remark.place.clone() }
}
