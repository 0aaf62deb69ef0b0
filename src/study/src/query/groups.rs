//! Running figures for each group of rows.

use polars::prelude::*;

use super::Query;
use super::filter::Condition;
use crate::statistics::{CONFIDENCE, Moments};

/// Most groups.
const GROUPS_MAX: usize = 1_000_000;

/// The groups so far, in the order in which they first appeared.
#[derive(Default)]
pub(super) struct Groups {
    /// The place of each group, by the bytes of its fields.
    places: PlHashMap<Vec<u8>, usize>,
    /// One row for each group; `None` before the first frame.
    keys: Option<DataFrame>,
    rows: Vec<u64>,
    /// By group, then by value.
    moments: Vec<Moments>,
}

/// The fields of a column by which rows are grouped.
enum Fields<'a> {
    Texts(Vec<Option<&'a str>>),
    Bits(Vec<Option<u64>>),
}

impl Fields<'_> {
    fn of(column: &Column) -> PolarsResult<Fields<'_>> {
        Ok(match column.dtype() {
            DataType::String => Fields::Texts(column.str()?.iter().collect()),
            DataType::UInt64 => Fields::Bits(column.u64()?.iter().collect()),
            DataType::Int64 => Fields::Bits(
                column.i64()?.iter().map(|field| field.map(i64::cast_unsigned)).collect(),
            ),
            // `+ 0.0` turns −0 into 0.
            _ => Fields::Bits(
                column
                    .cast(&DataType::Float64)?
                    .f64()?
                    .iter()
                    .map(|field| Some((field? + 0.0).to_bits()))
                    .collect(),
            ),
        })
    }

    fn append(&self, row: usize, key: &mut Vec<u8>) {
        let (number, text) = match self {
            Fields::Texts(fields) => (fields[row].map(|text| text.len() as u64), fields[row]),
            Fields::Bits(fields) => (fields[row], None),
        };
        key.push(u8::from(number.is_some()));
        key.extend_from_slice(&number.unwrap_or(0).to_le_bytes());
        if let Some(text) = text {
            key.extend_from_slice(text.as_bytes());
        }
    }
}

impl Groups {
    /// Counts the rows of a frame that pass the filters.
    pub(super) fn add(
        &mut self,
        query: &Query,
        conditions: &[Condition<'_>],
        frame: &DataFrame,
    ) -> PolarsResult<()> {
        let mut selected = vec![true; frame.height()];
        conditions.iter().try_for_each(|condition| condition.apply(frame, &mut selected))?;
        let groups = self.assign(&frame.select(&query.by)?, &selected)?;
        let width = query.values.len();
        self.moments.resize(self.rows.len() * width, Moments::default());
        for (place, name) in query.values.iter().enumerate() {
            let column = frame.column(name)?;
            polars_ensure!(!column.dtype().is_string(), ComputeError: "`{}` holds text, which has no mean: group by it", name);
            for (value, group) in column.cast(&DataType::Float64)?.f64()?.iter().zip(&groups) {
                if let Some(value) = value.filter(|value| !value.is_nan())
                    && let Some(group) = group
                {
                    self.moments[group * width + place].add(value);
                }
            }
        }
        Ok(())
    }

    /// The group of each row that is selected.
    fn assign(&mut self, keys: &DataFrame, selected: &[bool]) -> PolarsResult<Vec<Option<usize>>> {
        let columns = keys.columns().iter().map(Fields::of).collect::<PolarsResult<Vec<_>>>()?;
        let mut groups = vec![None; selected.len()];
        let mut firsts = Vec::new();
        let mut key = Vec::new();
        for row in (0..selected.len()).filter(|row| selected[*row]) {
            key.clear();
            columns.iter().for_each(|fields| fields.append(row, &mut key));
            let group = self.places.get(&key).copied().unwrap_or(self.rows.len());
            if group == self.rows.len() {
                polars_ensure!(group < GROUPS_MAX, ComputeError: "more than {} groups: group by fewer columns", GROUPS_MAX);
                self.places.insert(key.clone(), group);
                self.rows.push(0);
                firsts.push(row as IdxSize);
            }
            self.rows[group] += 1;
            groups[row] = Some(group);
        }
        let known = self.keys.get_or_insert_with(|| keys.clear());
        if !firsts.is_empty() && !columns.is_empty() {
            known.vstack_mut_owned(keys.take(&IdxCa::from_vec(PlSmallStr::EMPTY, firsts))?)?;
        }
        Ok(groups)
    }

    /// One row for each group and value, sorted by the groups.
    pub(super) fn table(self, query: &Query) -> PolarsResult<DataFrame> {
        let width = query.values.len().max(1);
        let groups = (0..self.rows.len() * width).map(|row| row / width);
        let places = IdxCa::from_vec(
            PlSmallStr::EMPTY,
            groups.clone().map(|group| group as IdxSize).collect(),
        );
        let keys = self.keys.iter().flat_map(DataFrame::columns);
        let mut columns =
            keys.map(|column| column.take(&places)).collect::<PolarsResult<Vec<_>>>()?;
        columns.push(
            UInt64Chunked::from_iter_values("rows".into(), groups.map(|group| self.rows[group]))
                .into_column(),
        );
        if !query.values.is_empty() {
            let names = (0..places.len()).map(|row| query.values[row % width].as_str());
            let counts = self.moments.iter().map(|moments| moments.count() as u64);
            let figure = |name: &str, of: fn(&Moments) -> Option<f64>| {
                Float64Chunked::from_iter_options(name.into(), self.moments.iter().map(of))
                    .into_column()
            };
            columns.extend([
                StringChunked::from_iter_values("column".into(), names).into_column(),
                UInt64Chunked::from_iter_values("count".into(), counts).into_column(),
                figure("mean", |moments| Some(moments.estimate(CONFIDENCE)?.mean)),
                figure("low", |moments| Some(moments.estimate(CONFIDENCE)?.interval()?.0)),
                figure("high", |moments| Some(moments.estimate(CONFIDENCE)?.interval()?.1)),
                figure("min", |moments| Some(moments.range()?.0)),
                figure("max", |moments| Some(moments.range()?.1)),
            ]);
        }
        let table = DataFrame::new(places.len(), columns)?;
        if query.by.is_empty() || table.height() == 0 {
            return Ok(table);
        }
        table.sort(&query.by, SortMultipleOptions::default().with_maintain_order(true))
    }
}
