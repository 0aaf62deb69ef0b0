//! What a user chooses of a picture: its tone, its words and its size.

use std::ops::RangeInclusive;

use super::{Tone, WIDTH};

/// The widths and heights that a chart can have, in millimetres.
pub const SIDES_MM: RangeInclusive<u32> = 60..=400;
/// The width of one column of a paper that has two, in millimetres.
pub const COLUMN_MM: u32 = 85;
/// Pixels of the layout per millimetre. The least text of a chart then has 7.5 points.
pub(super) const PIXELS_PER_MM: u32 = 8;

/// How a picture looks. A [`Tone`] alone converts into it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Appearance {
    /// Light or dark.
    pub tone: Tone,
    /// Takes the place of the title. An empty one removes the subtitle too.
    pub title: Option<String>,
    /// Words of the legend, the subtitle and the axes' titles, each with what takes their place.
    pub renamed: Vec<(String, String)>,
    /// The width of a [`Chart`](super::Chart) in millimetres; without one, 150. Its texts have the
    /// same size at every width.
    pub width_mm: Option<u32>,
    /// Its height. A heat map has its own, and so does a chart that would have no room for curves.
    pub height_mm: Option<u32>,
}

impl From<Tone> for Appearance {
    fn from(tone: Tone) -> Appearance {
        Appearance { tone, ..Appearance::default() }
    }
}

impl Appearance {
    /// A label with the chosen words. A replacement is not replaced again, so two names can swap.
    pub(super) fn wording(&self, label: &str) -> String {
        let (mut worded, mut rest) = (String::new(), label);
        while let Some(letter) = rest.chars().next() {
            let matching = self.renamed.iter().filter(|(old, _)| rest.starts_with(old));
            match matching.filter(|(old, _)| !old.is_empty()).max_by_key(|(old, _)| old.len()) {
                Some((old, new)) => {
                    worded.push_str(new);
                    rest = &rest[old.len()..];
                }
                None => {
                    worded.push(letter);
                    rest = &rest[letter.len_utf8()..];
                }
            }
        }
        worded
    }

    /// The labels of the horizontal positions of a chart, with the chosen words.
    pub(super) fn ticks(&self, chart: &super::Chart) -> Vec<String> {
        chart.ticks.iter().map(|tick| self.wording(tick)).collect()
    }

    /// The title and the subtitle of a picture whose own are these.
    pub(super) fn heading(&self, title: &str, subtitle: &str) -> [String; 2] {
        match self.title.as_deref() {
            Some("") => Default::default(),
            chosen => [chosen.unwrap_or(title).to_owned(), self.wording(subtitle)],
        }
    }

    /// The width in pixels of the layout.
    pub(super) fn width(&self) -> u32 {
        self.width_mm.map_or(WIDTH, |width| PIXELS_PER_MM * width)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_names_can_swap_and_the_longer_of_two_words_counts() {
        let pairs = [("größe", "b"), ("b", "größe"), ("b c", "d"), ("", "never")];
        let renamed = pairs.map(|(old, new)| (old.to_owned(), new.to_owned())).to_vec();
        let appearance = Appearance { renamed, ..Appearance::default() };

        assert_eq!(appearance.wording("größe, b, b c (ä)"), "b, größe, d (ä)");
    }
}
