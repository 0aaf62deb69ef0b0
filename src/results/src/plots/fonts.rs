//! The fonts of pictures: a bundled one, and those of the machine for the letters that it lacks.
//!
//! The layout never depends on the machine, and nor does an SVG or a PDF. Only a PNG with such
//! letters does.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, Once, PoisonError};

use plotters::style::{FontStyle, register_font};
use ttf_parser::Face;

use super::Format;

/// First the bundled font, then those of the same widths or next to it, for readers of SVG without
/// it.
pub(super) const FAMILY: &str = "DejaVu Sans, Verdana, sans-serif";
pub(super) static REGULAR: &[u8] = include_bytes!("../../fonts/DejaVuSans.ttf");
pub(super) static BOLD: &[u8] = include_bytes!("../../fonts/DejaVuSans-Bold.ttf");

/// Makes the bundled font known to plotters.
pub(super) fn register_bundled() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        for (style, bytes) in [(FontStyle::Normal, REGULAR), (FontStyle::Bold, BOLD)] {
            assert!(register_font(FAMILY, style, bytes).is_ok(), "a bundled font is a font");
        }
    });
}

pub(super) fn is_bundled(letter: char) -> bool {
    static FACE: LazyLock<Face<'_>> =
        LazyLock::new(|| Face::parse(REGULAR, 0).expect("a bundled font is a font"));
    letter.is_ascii() || FACE.glyph_index(letter).is_some()
}

/// The width that the layout gives a letter that is not bundled, as a share of the font's size.
pub(super) fn assumed_width(letter: char) -> f64 {
    let is_east_asian = letter >= '\u{1100}';
    if is_east_asian { 0.9 } else { 0.56 }
}

/// The fonts of the machine that have been needed so far.
struct Installed {
    database: fontdb::Database,
    /// Each is registered under its name.
    loaded: Vec<(&'static str, Face<'static>)>,
    families: BTreeMap<char, Option<&'static str>>,
}

impl Installed {
    fn find(&mut self, letter: char) -> Option<&'static str> {
        if let Some((name, _)) = self.loaded.iter().find(|(_, face)| has_outline(face, letter)) {
            return Some(name);
        }

        // plotters reads only the first font of a collection. Plain ones without serifs come first.
        let mut faces = Vec::from_iter(self.database.faces().filter(|face| face.index == 0));
        faces.sort_by_key(|face| {
            let is_plain =
                face.style == fontdb::Style::Normal && face.weight == fontdb::Weight::NORMAL;
            let name = &face.post_script_name;
            (!is_plain, face.monospaced, !name.contains("Sans"), name)
        });
        let data = faces.iter().find_map(|face| {
            self.database.with_face_data(face.id, |data, _| {
                Face::parse(data, 0)
                    .is_ok_and(|face| has_outline(&face, letter))
                    .then(|| data.to_vec())
            })?
        })?;

        let data: &'static [u8] = data.leak();
        let name: &'static str = format!("installed {}", self.loaded.len()).leak();
        for style in [FontStyle::Normal, FontStyle::Bold] {
            register_font(name, style, data).ok()?;
        }
        self.loaded.push((name, Face::parse(data, 0).ok()?));
        Some(name)
    }
}

fn has_outline(face: &Face<'_>, letter: char) -> bool {
    let glyph = face.glyph_index(letter);
    glyph.is_some_and(|glyph| letter.is_whitespace() || face.glyph_bounding_box(glyph).is_some())
}

/// The family in which a PNG has a letter; `None` if no font has it.
pub(super) fn family_of(letter: char) -> Option<&'static str> {
    static INSTALLED: LazyLock<Mutex<Installed>> = LazyLock::new(|| {
        let mut database = fontdb::Database::new();
        database.load_system_fonts();
        Mutex::new(Installed { database, loaded: Vec::new(), families: BTreeMap::new() })
    });
    if is_bundled(letter) {
        return Some(FAMILY);
    }

    let mut installed = INSTALLED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = installed.families.get(&letter) {
        return *known;
    }
    let found = installed.find(letter);
    installed.families.insert(letter, found);
    found
}

/// The letters of a text that a format cannot show on this machine, each once: those without a font, and
/// those of scripts that join their letters or run from right to left.
pub fn unreadable_letters(text: &str, format: Format) -> String {
    let needs_shaping = |letter| matches!(letter, '\u{590}'..='\u{109f}' | '\u{1780}'..='\u{18af}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{feff}');
    let is_unreadable = |letter| match format {
        Format::Svg => false,
        Format::Png => needs_shaping(letter) || family_of(letter).is_none(),
        Format::Pdf => !is_bundled(letter),
    };

    let mut letters = String::new();
    for letter in text.chars().filter(|letter| !letter.is_ascii() && *letter != '\u{fffd}') {
        if !letters.contains(letter) && is_unreadable(letter) {
            letters.push(letter);
        }
    }
    letters
}
