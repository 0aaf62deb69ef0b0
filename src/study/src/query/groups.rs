//! Running figures for each group of rows.

use polars::prelude::*;

use super::Query;
use super::filter::Condition;
use super::values::Tally;

/// Most groups.
const GROUPS_MAX: usize = 1_000_000;

/// The groups so far. Polars groups each frame, and this adds up the frames.
#[derive(Default)]
pub(super) struct Groups {
    /// The place of each group, by its fields.
    places: PlHashMap<Vec<AnyValue<'static>>, usize>,
    /// One row for each group; `None` before the first frame.
    keys: Option<DataFrame>,
    rows: Vec<u64>,
    /// By group, then by value.
    tallies: Vec<Tally>,
}

impl Groups {
    /// Counts the rows of a frame that pass the filters.
    pub(super) fn add(
        &mut self,
        query: &Query,
        conditions: &[Condition<'_>],
        frame: &DataFrame,
    ) -> PolarsResult<()> {
        let frame =
            conditions.iter().try_fold(frame.clone(), |rest, condition| condition.filter(&rest))?;
        let places = self.assign(&frame, &query.by)?;

        let width = query.values.len();
        let empty = query.values.iter().map(|name| Tally::new(name, frame.schema()));
        let empty: Vec<Tally> = empty.collect();
        while self.tallies.len() < self.rows.len() * width {
            self.tallies.extend(&empty);
        }

        for (index, name) in query.values.iter().enumerate() {
            // In the order of the rows, so that the last digits do not depend on threads.
            super::values::for_each(name, &frame, |row, value, observation| {
                self.tallies[places[row] * width + index].add(value, observation);
            })?;
        }
        Ok(())
    }

    /// Counts each row for its group, and returns the places of these groups.
    fn assign(&mut self, frame: &DataFrame, by: &[String]) -> PolarsResult<Vec<usize>> {
        let keys = frame.select(by)?;
        let mut places = vec![0; frame.height()];
        let mut new_groups = Vec::new();
        for group in group_rows(frame, &keys)?.iter() {
            let key = key_of(&keys, group.first() as usize)?;
            let place = *self.places.entry(key).or_insert(self.rows.len());
            if place == self.rows.len() {
                polars_ensure!(place < GROUPS_MAX, ComputeError: "more than {} groups: group by fewer columns", GROUPS_MAX);
                self.rows.push(0);
                new_groups.push(group.first());
            }

            self.rows[place] += group.len() as u64;
            match group {
                GroupsIndicator::Idx((_, rows)) => {
                    rows.iter().for_each(|row| places[*row as usize] = place);
                }
                GroupsIndicator::Slice([first, length]) => {
                    places[first as usize..][..length as usize].fill(place);
                }
            }
        }

        let known = self.keys.get_or_insert_with(|| keys.clear());
        if !new_groups.is_empty() && !by.is_empty() {
            known.vstack_mut_owned(keys.take(&IdxCa::from_vec(PlSmallStr::EMPTY, new_groups))?)?;
        }
        Ok(places)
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
        let mut keys = keys.map(|column| column.take(&places)).collect::<PolarsResult<Vec<_>>>()?;

        let rows = groups.map(|group| self.rows[group]);
        let mut figures = vec![UInt64Chunked::from_iter_values("rows".into(), rows).into_column()];
        if !query.values.is_empty() {
            let names = (0..places.len()).map(|row| query.values[row % width].as_str());
            figures.push(StringChunked::from_iter_values("column".into(), names).into_column());
            figures.extend(Tally::columns(&self.tallies));
        }

        // The names of the figures are fixed, so a group's column of such a name gives way.
        let mut by = query.by.clone();
        for (key, name) in keys.iter_mut().zip(&mut by) {
            if figures.iter().any(|figure| figure.name() == key.name()) {
                *name = format!("by_{name}");
                key.rename(name.as_str().into());
            }
        }

        let table = DataFrame::new(places.len(), [keys, figures].concat())?;
        if by.is_empty() || table.height() == 0 {
            return Ok(table);
        }
        table.sort(&by, SortMultipleOptions::default().with_maintain_order(true))
    }
}

/// The rows of each group of a frame. Without keys, all rows are one group.
fn group_rows(frame: &DataFrame, keys: &DataFrame) -> PolarsResult<GroupPositions> {
    if keys.width() == 0 || frame.height() == 0 {
        let all = (frame.height() > 0).then_some([0, frame.height() as IdxSize]);
        let (is_overlapping, is_monotonic) = (false, true);
        let groups = GroupsType::new_slice(all.into_iter().collect(), is_overlapping, is_monotonic);
        return Ok(groups.into_sliceable());
    }

    // Another thread decodes the next frame meanwhile, and the result is sorted at the end.
    let (is_parallel, is_sorted) = (false, false);
    Ok(frame.group_by_with_series(keys.columns().to_vec(), is_parallel, is_sorted)?.into_groups())
}

/// The fields of a row, by which its group is found again in later frames.
fn key_of(keys: &DataFrame, row: usize) -> PolarsResult<Vec<AnyValue<'static>>> {
    // Within a frame, polars takes −0 for 0 and all NaNs for one, but their hashes differ.
    let canonical = |number: f64| if number.is_nan() { f64::NAN } else { number + 0.0 };
    let field = |column: &Column| {
        Ok(match column.get(row)? {
            AnyValue::Float64(number) => AnyValue::Float64(canonical(number)),
            AnyValue::Float32(number) => AnyValue::Float64(canonical(number.into())),
            other => other.into_static(),
        })
    };
    keys.columns().iter().map(field).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_found_again_in_a_later_frame() -> PolarsResult<()> {
        let query = Query {
            by: vec!["kind".to_owned(), "timeout".to_owned()],
            values: vec!["loss".to_owned()],
            ..Query::default()
        };
        let first = df!(
            "kind" => [Some("crash"), None, Some("crash")],
            "timeout" => [0.0, f64::NAN, 1.0],
            "loss" => [1.0, 10.0, 100.0],
        )?;
        let second = df!(
            "kind" => [None, Some("crash"), Some("crash")],
            "timeout" => [-f64::NAN, -0.0, 0.0],
            "loss" => [20.0, 2.0, 6.0],
        )?;

        let mut groups = Groups::default();
        for frame in [&first, &first.clear(), &second] {
            groups.add(&query, &[], frame)?;
        }
        let table = groups.table(&query)?;

        let rows: Vec<_> = table.column("rows")?.u64()?.iter().flatten().collect();
        let means: Vec<_> = table.column("mean")?.f64()?.iter().flatten().collect();
        assert_eq!(rows, [2, 3, 1]);
        assert_eq!(means, [15.0, 3.0, 100.0]);
        Ok(())
    }
}
