//! The tables of a run, for saving.

use hms_results::export::Sheet;

use super::RunView;

/// The columns that are taken from the table of incidents.
const TIMES: [&str; 6] = [
    "detection_s",
    "client_outage_s",
    "service_recovery_s",
    "recovery_s",
    "restore_s",
    "restore_censored",
];

impl RunView {
    /// A row for each interval of the series.
    pub fn series_sheet(&self) -> Sheet {
        let times = self.chronicle.picture.intervals.iter().map(|interval| Some(interval.to));
        let columns = self.chronicle.columns.iter().filter(|column| !column.values.is_empty());
        columns.fold(Sheet::new("series").numbers("time_s", times), |sheet, column| {
            sheet.numbers(
                column.name,
                column.values.iter().map(|value| Some(*value).filter(|value| !value.is_nan())),
            )
        })
    }

    /// A row for each incident. Its times are those of the table that `hms run` writes.
    pub fn incidents_sheet(&self) -> Sheet {
        let all = || self.chronicle.episodes.iter();
        let sheet = Sheet::new("incidents")
            .texts("fault", all().map(|episode| Some(episode.name.clone())))
            .texts("kind", all().map(|episode| Some(episode.kind.clone())))
            .texts("victims", all().map(|episode| Some(episode.victims.clone())))
            .numbers("start (s)", all().map(|episode| Some(episode.start.as_secs_f64())))
            .numbers("end (s)", all().map(|episode| episode.end.map(|end| end.as_secs_f64())));
        TIMES
            .into_iter()
            .fold(sheet, |sheet, name| {
                let values = self.chronicle.incidents.number(name).unwrap_or_default();
                sheet.numbers(
                    name,
                    values.iter().map(|value| Some(*value).filter(|value| !value.is_nan())),
                )
            })
            .texts("rungs", all().map(|episode| episode.rungs.clone()))
    }
}
