//! Prints the shapes of a picture as one page of PDF.
//!
//! The bundled fonts are embedded as TrueType, which publishers accept, and text can be searched.
//! The file has no date, no identifier and no compression, so its bytes depend on the shapes alone.

use std::collections::{BTreeMap, BTreeSet};

use pdf_writer::types::{
    CidFontType, FontFlags, LineCapStyle, LineJoinStyle, SystemInfo, UnicodeCmap,
};
use pdf_writer::{Content, Name, Pdf, Rect, Ref, Str};
use ttf_parser::{Face, GlyphId};

use super::appearance::PIXELS_PER_MM;
use super::canvas::{Align, Color, Point, Shape, Writing};
use super::fonts::{BOLD, REGULAR};

const POINTS_PER_PIXEL: f32 = 72.0 / 25.4 / PIXELS_PER_MM as f32;
/// Half the height of a digit, as a share of the font's em.
const DIGIT_MIDDLE: f32 = 0.365;
/// Texts are written as the numbers of their glyphs.
const IDENTITY: SystemInfo<'static> =
    SystemInfo { registry: Str(b"Adobe"), ordering: Str(b"Identity"), supplement: 0 };

/// The file of a picture that is so many pixels wide and high.
pub(super) fn print(shapes: &[Shape], size: [u32; 2]) -> Vec<u8> {
    let [width, height] = size.map(|side| side as f32 * POINTS_PER_PIXEL);
    let mut page = Page {
        content: Content::new(),
        fonts: [Font::new(b"DejaVuSans", REGULAR), Font::new(b"DejaVuSans-Bold", BOLD)],
        opacities: BTreeSet::new(),
        color: None,
    };
    // Shapes count pixels downwards from the top.
    page.content.transform([POINTS_PER_PIXEL, 0.0, 0.0, -POINTS_PER_PIXEL, 0.0, height]);
    page.content.set_line_join(LineJoinStyle::RoundJoin);
    shapes.iter().for_each(|shape| page.draw(shape));

    let mut pdf = Pdf::new();
    let mut next = Ref::new(1);
    let [catalog, tree, leaf, content] = [(); 4].map(|()| next.bump());
    pdf.catalog(catalog).pages(tree);
    pdf.pages(tree).kids([leaf]).count(1);
    pdf.stream(content, &page.content.finish());
    let used = page.fonts.iter().filter(|font| !font.letters.is_empty());
    let fonts: Vec<_> = used.map(|font| (font.name, font.embed(&mut pdf, &mut next))).collect();

    let mut leaf = pdf.page(leaf);
    leaf.parent(tree).media_box(Rect::new(0.0, 0.0, width, height)).contents(content);
    let mut resources = leaf.resources();
    resources.fonts().pairs(fonts);
    let mut states = resources.ext_g_states();
    for percent in page.opacities {
        let opacity = f32::from(percent) / 100.0;
        let mut state = states.insert(Name(state_name(percent).as_bytes())).dict();
        state.pair(Name(b"CA"), opacity).pair(Name(b"ca"), opacity);
    }
    drop(states);
    drop(resources);
    drop(leaf);
    pdf.finish()
}

/// The name of the graphics state that has an opacity.
fn state_name(percent: u8) -> String {
    format!("opacity{percent}")
}

/// A page in the making, with the resources that it has used.
struct Page {
    content: Content,
    /// Regular and bold.
    fonts: [Font; 2],
    /// In percent.
    opacities: BTreeSet<u8>,
    /// That of the last shape.
    color: Option<Color>,
}

impl Page {
    fn draw(&mut self, shape: &Shape) {
        match shape {
            Shape::Rectangle { from, to, fill } => {
                self.path(&[*from, (to.0, from.1), *to, (from.0, to.1)], *fill).fill_nonzero();
            }
            Shape::Area { points, fill } => _ = self.path(points, *fill).fill_nonzero(),
            Shape::Line { points, width, color } => {
                self.content.set_line_cap(LineCapStyle::ButtCap).set_line_width(*width as f32);
                self.path(points, *color).stroke();
            }
            // PDF has no circles, and draws a line without length as its round ends.
            Shape::Dot { center, radius, fill } => {
                let diameter = 2.0 * *radius as f32;
                self.content.set_line_cap(LineCapStyle::RoundCap).set_line_width(diameter);
                self.path(&[*center; 2], *fill).stroke();
            }
            // A font without a letter is not embedded, so nothing may name it.
            Shape::Text { text, .. } if text.is_empty() => {}
            Shape::Text { at, text, writing } => self.write(*at, text, writing),
        }
    }

    fn set_color(&mut self, color: Color) {
        if self.color.replace(color) == Some(color) {
            return;
        }
        let [red, green, blue] = [color.0, color.1, color.2].map(|part| f32::from(part) / 255.0);
        let percent = (100.0 * color.3).round() as u8;
        self.opacities.insert(percent);
        self.content.set_fill_rgb(red, green, blue).set_stroke_rgb(red, green, blue);
        self.content.set_parameters(Name(state_name(percent).as_bytes()));
    }

    fn path(&mut self, points: &[Point], color: Color) -> &mut Content {
        self.set_color(color);
        let mut points = points.iter().map(|(x, y)| (*x as f32, *y as f32));
        if let Some((x, y)) = points.next() {
            self.content.move_to(x, y);
        }
        points.fold(&mut self.content, |content, (x, y)| content.line_to(x, y))
    }

    fn write(&mut self, (x, y): Point, text: &str, writing: &Writing) {
        self.set_color(writing.color);
        let font = &mut self.fonts[usize::from(writing.bold)];
        let glyphs: Vec<u16> = text.chars().map(|letter| font.glyph(letter)).collect();
        let bytes: Vec<u8> = glyphs.iter().flat_map(|glyph| glyph.to_be_bytes()).collect();

        let em = writing.size as f32 * 1_000.0 / font.thousandths(font.face.height());
        let width = glyphs.iter().map(|glyph| font.advance(*glyph)).sum::<f32>() * em / 1_000.0;
        let left = match writing.align {
            Align::Left => x as f32,
            Align::Middle => x as f32 - width / 2.0,
            Align::Right => x as f32 - width,
        };

        self.content.begin_text().set_font(font.name, em);
        self.content.set_text_matrix([1.0, 0.0, 0.0, -1.0, left, y as f32 + DIGIT_MIDDLE * em]);
        self.content.show(Str(&bytes)).end_text();
    }
}

/// A bundled font.
struct Font {
    name: Name<'static>,
    file: &'static [u8],
    face: Face<'static>,
    /// The letter of each glyph that was used.
    letters: BTreeMap<u16, char>,
}

impl Font {
    fn new(name: &'static [u8], file: &'static [u8]) -> Font {
        let face = Face::parse(file, 0).expect("a bundled font is a font");
        Font { name: Name(name), file, face, letters: BTreeMap::new() }
    }

    /// The glyph of a letter, or else the empty box.
    fn glyph(&mut self, letter: char) -> u16 {
        let found = self.face.glyph_index(letter).map(|glyph| (glyph.0, letter));
        let (glyph, letter) = found.unwrap_or((0, char::REPLACEMENT_CHARACTER));
        self.letters.insert(glyph, letter);
        glyph
    }

    /// A length of the font in thousandths of its em.
    fn thousandths(&self, length: impl Into<f32>) -> f32 {
        1_000.0 * length.into() / f32::from(self.face.units_per_em())
    }

    fn advance(&self, glyph: u16) -> f32 {
        self.thousandths(self.face.glyph_hor_advance(GlyphId(glyph)).unwrap_or(0))
    }

    /// Writes its objects, and returns the one that a page refers to.
    fn embed(&self, pdf: &mut Pdf, next: &mut Ref) -> Ref {
        let [font, glyphs, descriptor, file, unicode] = [(); 5].map(|()| next.bump());
        pdf.type0_font(font)
            .base_font(self.name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(glyphs)
            .to_unicode(unicode);

        let mut glyphs = pdf.cid_font(glyphs);
        glyphs.subtype(CidFontType::Type2).base_font(self.name).system_info(IDENTITY);
        glyphs.font_descriptor(descriptor).cid_to_gid_map_predefined(Name(b"Identity"));
        let mut widths = glyphs.widths();
        let mut letters = UnicodeCmap::new(Name(b"Custom"), IDENTITY);
        for (glyph, letter) in &self.letters {
            widths.consecutive(*glyph, [self.advance(*glyph)]);
            letters.pair(*glyph, *letter);
        }
        drop(widths);
        drop(glyphs);
        pdf.cmap(unicode, &letters.finish());

        let bounds = self.face.global_bounding_box();
        let [left, bottom, right, top] = [bounds.x_min, bounds.y_min, bounds.x_max, bounds.y_max]
            .map(|length| self.thousandths(length));
        pdf.font_descriptor(descriptor)
            .name(self.name)
            .flags(FontFlags::SYMBOLIC)
            .bbox(Rect::new(left, bottom, right, top))
            .italic_angle(0.0)
            .ascent(self.thousandths(self.face.ascender()))
            .descent(self.thousandths(self.face.descender()))
            .cap_height(2_000.0 * DIGIT_MIDDLE)
            // The format's value for a thickness that is not known.
            .stem_v(0.0)
            .font_file2(file);
        pdf.stream(file, self.file).pair(Name(b"Length1"), self.file.len() as i32);
        font
    }
}
