//! The front in the plane of two objectives: the candidates that no other beats in both.

use hms_results::Columns;

use super::columns::{is_constraint, is_maximised};

/// Rows on the front of `across` and `up`, from left to right. Only candidates that ran on all
/// seeds of the end and meet all constraints take part: losses on other seeds cannot be compared.
pub fn front(columns: &Columns, objectives: &[&str], [across, up]: [&str; 2]) -> Vec<usize> {
    let Some(xs) = columns.number(across) else { return Vec::new() };
    let Some(ys) = columns.number(up) else { return Vec::new() };
    let constraints: Vec<&[f64]> = objectives
        .iter()
        .filter(|name| is_constraint(name))
        .filter_map(|name| columns.number(name))
        .collect();
    // The last conditions, and the most seeds that were met under them.
    let phases = columns.number("phase");
    let last = phases.map_or(0.0, |phases| phases.iter().copied().fold(0.0, f64::max));
    let of_last = |row: usize| phases.is_none_or(|phases| phases[row] == last);
    let seeds = columns.number("replicates");
    let most = seeds.map_or(0.0, |seeds| {
        (0..columns.rows).filter(|row| of_last(*row)).map(|row| seeds[row]).fold(0.0, f64::max)
    });
    let dismissed = columns.number("dismissed");
    let takes_part = |row: &usize| {
        let row = *row;
        xs[row].is_finite()
            && ys[row].is_finite()
            && dismissed.is_none_or(|dismissed| dismissed[row] == 0.0)
            && of_last(row)
            && seeds.is_none_or(|seeds| seeds[row] == most)
            && constraints.iter().all(|missed| missed[row] <= 0.0)
    };
    let sign = |name: &str| if is_maximised(name) { -1.0 } else { 1.0 };
    let loss = |row: usize| (sign(across) * xs[row], sign(up) * ys[row]);
    let mut rows: Vec<usize> = (0..columns.rows).filter(takes_part).collect();
    rows.sort_by(|left, right| {
        let (left_x, left_y) = loss(*left);
        let (right_x, right_y) = loss(*right);
        left_x.total_cmp(&right_x).then(left_y.total_cmp(&right_y))
    });
    let mut least = f64::INFINITY;
    rows.retain(|row| {
        let better = loss(*row).1 < least;
        least = least.min(loss(*row).1);
        better
    });
    rows.sort_by(|left, right| xs[*left].total_cmp(&xs[*right]));
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_front_has_those_that_no_other_beats_in_both_on_the_same_seeds() {
        let number = |name: &str, values: &[f64]| (name.to_owned(), values.to_vec());
        let numbers = vec![
            number("replicates", &[4.0, 4.0, 4.0, 2.0, 4.0, 4.0]),
            number("dismissed", &[0.0; 6]),
            number("detection_p99", &[1.0, 2.0, 3.0, 0.1, 2.5, 0.5]),
            number("goodput", &[10.0, 30.0, 40.0, 99.0, 20.0, 50.0]),
            number("state_lost <= base", &[0.0, 0.0, 0.0, 0.0, 0.0, 1.0]),
        ];
        let columns = Columns { rows: 6, numbers, ..Columns::default() };
        let objectives = ["detection_p99", "goodput", "state_lost <= base"];
        // More goodput is better: of the fourth fewer seeds are known, the fifth is beaten, the
        // last misses a constraint.
        assert_eq!(front(&columns, &objectives, ["detection_p99", "goodput"]), [0, 1, 2]);
        assert_eq!(front(&columns, &objectives, ["detection_p99", "no such column"]), [0; 0]);
    }
}
