//! A model check as a sentence, as JSON and as a plot.

use hms_machine::Duration;
use hms_machine::format::{duration, percent, three_digits};
use hms_results::plots::{self, Format, ModelRow, ModelSide, Tone};
use serde_json::{Map, Value, json};

use super::{CallRow, Figure, ModelCheck, REQUESTS_MIN, Row, Side, TOLERANCE, Verdict};

/// Most services and calls that the sentence names.
const NAMES_MAX: usize = 3;

impl CallRow {
    /// Caller and callee, as in `web → cart`.
    pub fn name(&self) -> String {
        format!("{} → {}", self.from.as_deref().unwrap_or("users"), self.to)
    }
}

impl Verdict {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Verdict::Matches => "matches",
            Verdict::Differs => "differs",
            Verdict::TooFewTraces => "too_few_traces",
            Verdict::DamagedTraces => "damaged_traces",
        }
    }
}

impl Side {
    /// A figure for people to read.
    pub fn text(&self, figure: Figure) -> String {
        match (self.value(figure), figure) {
            (None, _) => "–".to_owned(),
            (Some(rate), Figure::Rate) => three_digits(rate),
            (Some(0.0), Figure::Errors) => "0".to_owned(),
            (Some(share), Figure::Errors) => percent(share, 1),
            (Some(seconds), Figure::P50 | Figure::P95 | Figure::P99) => {
                duration(Duration::from_nanos_f64(seconds * 1e9))
            }
        }
    }
}

impl ModelCheck {
    /// The verdict with its reason.
    pub fn sentence(&self) -> String {
        let limit = format!("{:.0} %", 100.0 * TOLERANCE);
        match self.verdict() {
            Verdict::Matches => format!(
                "The model matches the traces: end to end, rate, p50, p95 and errors are within \
                 {limit}."
            ),
            Verdict::Differs if self.end_to_end.differences().is_empty() => {
                let services = self.far_services().map(|row| row.name.clone());
                let calls = self.calls.iter().filter(|call| call.differs).map(CallRow::name);
                let mut names: Vec<String> = services.chain(calls).collect();
                if names.len() > NAMES_MAX {
                    let more = names.split_off(NAMES_MAX).len();
                    names.push(format!("and {more} more"));
                }
                format!(
                    "The model differs from the traces in services or calls: {}.",
                    names.join(", ")
                )
            }
            Verdict::Differs => {
                let Row { measured, simulated, .. } = &self.end_to_end;
                let text = |figure: Figure| {
                    let [traced, modelled] = [measured, simulated].map(|side| side.text(figure));
                    format!(
                        "{} is {modelled} in the model and {traced} in the traces",
                        figure.name()
                    )
                };
                let figures: Vec<String> =
                    self.end_to_end.differences().into_iter().map(text).collect();
                format!("The model differs by more than {limit}: {}.", figures.join("; "))
            }
            Verdict::DamagedTraces => {
                "No verdict: the traces seem damaged, so the model may be wrong too.".to_owned()
            }
            Verdict::TooFewTraces if self.end_to_end.measured.figures.requests >= REQUESTS_MIN => {
                "No verdict: the traces give no rate, since their requests start at the same \
                 times. Export them with exact times."
                    .to_owned()
            }
            Verdict::TooFewTraces => format!(
                "No verdict: it needs {REQUESTS_MIN} traced requests, and there are {}.",
                self.end_to_end.measured.figures.requests
            ),
        }
    }

    /// The object of `hms check --against --json`.
    pub fn to_json(&self) -> Value {
        json!({
            "scenario": self.scenario,
            "verdict": self.verdict().name(),
            "tolerance": TOLERANCE,
            "runs": self.runs,
            "end_to_end": row_json(&self.end_to_end),
            "services": self.services.iter().map(row_json).collect::<Vec<_>>(),
            "calls": self.calls.iter().map(call_json).collect::<Vec<_>>(),
        })
    }

    /// The bytes of a picture of all rows.
    pub fn plot(&self, format: Format) -> Vec<u8> {
        let side = |side: &Side| ModelSide {
            rate: side.rate,
            latencies: [Figure::P50, Figure::P95, Figure::P99].map(|figure| side.value(figure)),
        };
        let row = |row: &Row| ModelRow {
            name: row.name.clone(),
            measured: side(&row.measured),
            simulated: side(&row.simulated),
            differs: !row.differences().is_empty(),
        };
        let rows: Vec<ModelRow> = self.rows().map(row).collect();
        let title = format!("{}: measured and simulated", self.scenario);
        plots::draw_model_check(&title, &self.sentence(), &rows, format, Tone::Light)
    }
}

fn call_json(call: &CallRow) -> Value {
    json!({
        "from": call.from,
        "to": call.to,
        "measured": call.measured,
        "simulated": call.simulated,
        "differs": call.differs,
    })
}

fn row_json(row: &Row) -> Value {
    let side = |side: &Side| {
        let values =
            Figure::ALL.map(|figure| (figure.name().to_owned(), json!(side.value(figure))));
        let mut object = Map::from_iter(values);
        object.insert("requests".to_owned(), json!(side.figures.requests));
        object
    };
    json!({
        "name": row.name,
        "measured": side(&row.measured),
        "simulated": side(&row.simulated),
        "differs": row.differences().into_iter().map(Figure::name).collect::<Vec<_>>(),
    })
}
