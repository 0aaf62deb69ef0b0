//! The numbers that a chart shows, in the units of its axes.

use super::{Bars, Chart};
use crate::export::Sheet;

impl Chart {
    /// A row for each measurement, point or cell.
    pub fn sheet(&self) -> Sheet {
        if let Some(measurements) = &self.measurements {
            return Sheet { name: self.title.clone(), ..measurements.clone() };
        }
        let sheet = Sheet::new(&self.title);
        let across = format!("x: {}", self.across);
        let up = format!("y: {}", self.up);
        if let Some(map) = &self.map {
            let cells = || {
                map.rows.iter().flat_map(|row| self.ticks.iter().map(move |column| (row, column)))
            };
            return sheet
                .numbers(across, cells().map(|(_, column)| column.parse().ok()))
                .numbers(up, cells().map(|(row, _)| row.parse().ok()))
                .numbers(&map.name, map.values.iter().flatten().copied().map(Some));
        }
        let points = || {
            self.curves.iter().flat_map(|curve| (0..curve.points.len()).map(move |at| (curve, at)))
        };
        let positions = points().map(|(curve, at)| curve.points[at][0]);
        let sheet = sheet.texts("curve", points().map(|(curve, _)| Some(&curve.name)));
        let sheet = if self.ticks.is_empty() {
            sheet.numbers(across, positions.map(Some))
        } else {
            sheet.texts(across, positions.map(|position| self.ticks.get(position.round() as usize)))
        };
        let mut sheet = sheet
            .numbers(up, points().map(|(curve, at)| Some(curve.points[at][1])))
            .numbers("low", points().map(|(curve, at)| Some(curve.interval.get(at)?[0])))
            .numbers("high", points().map(|(curve, at)| Some(curve.interval.get(at)?[1])));
        if self.curves.iter().any(|curve| !curve.interval_across.is_empty()) {
            for (end, name) in ["x low", "x high"].into_iter().enumerate() {
                let ends = points().map(|(curve, at)| Some(curve.interval_across.get(at)?[end]));
                sheet = sheet.numbers(name, ends);
            }
        }
        sheet
    }
}

impl Bars {
    /// A row for each bar.
    pub fn sheet(&self) -> Sheet {
        let mut sheet =
            Sheet::new(&self.title).texts("bar", self.bars.iter().map(|(name, _)| Some(name)));
        for (position, part) in self.parts.iter().enumerate() {
            sheet = sheet.numbers(
                *part,
                self.bars.iter().map(|(_, lengths)| lengths.get(position).copied()),
            );
        }
        sheet
    }
}
