//! The design system: font, sizes of type, spacing, and the colors of both themes.

use std::sync::Arc;

use egui::{
    Color32, Context, CornerRadius, FontData, FontDefinitions, FontFamily, FontId, Stroke, Style,
    TextStyle, Theme, Ui, vec2,
};

/// Between cards, and between the parts of one.
pub const GAP: f32 = 12.0;
/// Around a page, and inside a card.
pub const MARGIN: f32 = 16.0;
/// Of the corners of cards.
pub const RADIUS: f32 = 8.0;

/// The family of headings and figures.
const BOLD: &str = "bold";

/// The scale of type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    /// Axes, legends and notes.
    Small,
    /// Text and controls.
    Body,
    /// Titles of cards.
    Title,
    /// The sentence of a page.
    Sentence,
    /// The value of a tile.
    Figure,
    /// The heading of the start page.
    Display,
}

impl Size {
    const fn points(self) -> f32 {
        match self {
            Size::Small => 11.5,
            Size::Body => 13.0,
            Size::Title => 14.5,
            Size::Sentence => 17.5,
            Size::Figure => 24.0,
            Size::Display => 30.0,
        }
    }
}

/// The font of text.
pub fn regular(size: Size) -> FontId {
    FontId::proportional(size.points())
}

/// The font of headings and figures.
pub fn bold(size: Size) -> FontId {
    FontId::new(size.points(), FontFamily::Name(BOLD.into()))
}

/// The colors of a theme. Good is a bluish green and bad a vermilion, after Okabe and Ito (2008),
/// and a word or a shape always says the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Colors {
    /// Behind the cards.
    pub ground: Color32,
    /// Of a card.
    pub card: Color32,
    /// Borders and grids.
    pub line: Color32,
    /// Marks that do not matter much: healthy calls, candidates.
    pub quiet: Color32,
    /// Text.
    pub text: Color32,
    /// Less important text.
    pub weak: Color32,
    /// What is selected, links, and the curve of the shown run.
    pub accent: Color32,
    /// Behind what is selected.
    pub accent_soft: Color32,
    /// Healthy, better, met.
    pub good: Color32,
    /// Degraded, or a warning.
    pub warn: Color32,
    /// Failing, worse, missed.
    pub bad: Color32,
    /// Behind charts while a fault lasts.
    pub band: Color32,
}

const fn hex(rgb: u32) -> Color32 {
    let [_, red, green, blue] = rgb.to_be_bytes();
    Color32::from_rgb(red, green, blue)
}

impl Colors {
    /// The primary button, in both themes; its text is white.
    pub const PRIMARY: Color32 = hex(0x2563EB);

    const LIGHT: Colors = Colors {
        ground: hex(0xF5F6F8),
        card: hex(0xFFFFFF),
        line: hex(0xE1E4EA),
        quiet: hex(0xB0B8C6),
        text: hex(0x1B2230),
        weak: hex(0x5E687C),
        accent: hex(0x1D5BDF),
        accent_soft: hex(0xE6EEFD),
        good: hex(0x007A62),
        warn: hex(0x9A6400),
        bad: hex(0xC93A12),
        band: hex(0xFBF1DE),
    };

    const DARK: Colors = Colors {
        ground: hex(0x0F1319),
        card: hex(0x181D26),
        line: hex(0x2B323F),
        quiet: hex(0x566073),
        text: hex(0xE6E9EF),
        weak: hex(0x98A2B3),
        accent: hex(0x6EA0FF),
        accent_soft: hex(0x1D2C4A),
        good: hex(0x35C6A4),
        warn: hex(0xF0C040),
        bad: hex(0xFF7A52),
        band: hex(0x2B281F),
    };

    /// Those of the present theme.
    pub fn of(ui: &Ui) -> &'static Colors {
        Colors::for_theme(ui.visuals().dark_mode)
    }

    /// Those of the dark or the light theme.
    pub const fn for_theme(is_dark: bool) -> &'static Colors {
        if is_dark { &Colors::DARK } else { &Colors::LIGHT }
    }

    /// A color as the background of text in that color.
    pub fn tint(&self, color: Color32) -> Color32 {
        self.card.lerp_to_gamma(color, 0.1)
    }

    /// The colour of your settings, and of whatever else a result is compared with.
    pub fn baseline(&self) -> Color32 {
        self.bad
    }
}

/// Sets the theme. Returns whether the fonts can be used: after the first call, that takes until
/// the next pass.
pub fn apply(context: &Context, dark: bool) -> bool {
    context.set_theme(if dark { Theme::Dark } else { Theme::Light });
    let has_fonts = context.fonts(|fonts| fonts.families().contains(&bold(Size::Body).family));
    if !has_fonts {
        context.set_fonts(fonts());
        context.all_styles_mut(restyle);
        context.request_repaint();
    }
    has_fonts
}

/// Inter, in front of egui's own fonts, which have more symbols.
fn fonts() -> FontDefinitions {
    let mut fonts = FontDefinitions::default();
    let fallbacks = fonts.families[&FontFamily::Proportional].clone();
    let faces: [(FontFamily, &str, &'static [u8]); 2] = [
        (FontFamily::Proportional, "Inter", include_bytes!("../../fonts/Inter-Regular.otf")),
        (
            bold(Size::Body).family,
            "Inter SemiBold",
            include_bytes!("../../fonts/Inter-SemiBold.otf"),
        ),
    ];
    for (family, name, bytes) in faces {
        fonts.font_data.insert(name.to_owned(), Arc::new(FontData::from_static(bytes)));
        fonts.families.insert(family, [vec![name.to_owned()], fallbacks.clone()].concat());
    }
    fonts
}

fn restyle(style: &mut Style) {
    let colors = Colors::for_theme(style.visuals.dark_mode);
    style.text_styles.extend([
        (TextStyle::Small, regular(Size::Small)),
        (TextStyle::Body, regular(Size::Body)),
        (TextStyle::Button, regular(Size::Body)),
        (TextStyle::Heading, bold(Size::Title)),
        (TextStyle::Monospace, FontId::monospace(Size::Body.points() - 0.5)),
    ]);
    style.spacing.button_padding = vec2(7.0, 2.0);
    let visuals = &mut style.visuals;
    visuals.panel_fill = colors.card;
    visuals.window_fill = colors.card;
    visuals.window_stroke = Stroke::new(1.0, colors.line);
    visuals.extreme_bg_color = colors.card.lerp_to_gamma(colors.ground, 0.6);
    visuals.faint_bg_color = colors.ground;
    visuals.weak_text_color = Some(colors.weak);
    visuals.hyperlink_color = colors.accent;
    visuals.selection.bg_fill = colors.accent_soft.lerp_to_gamma(colors.accent, 0.15);
    visuals.selection.stroke = Stroke::new(1.0, colors.accent);
    let widgets = &mut visuals.widgets;
    let states = [
        (&mut widgets.noninteractive, colors.card, colors.line),
        (&mut widgets.inactive, colors.card, colors.line),
        (&mut widgets.hovered, colors.ground, colors.quiet),
        (&mut widgets.active, colors.accent_soft, colors.accent),
        (&mut widgets.open, colors.ground, colors.quiet),
    ];
    for (state, fill, border) in states {
        state.weak_bg_fill = fill;
        state.bg_fill = fill.lerp_to_gamma(colors.line, 0.7);
        state.bg_stroke = Stroke::new(1.0, border);
        state.fg_stroke.color = colors.text;
        state.corner_radius = CornerRadius::same(5);
        state.expansion = 0.0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::theme::{CONTRAST, contrast};

    #[test]
    fn text_in_every_color_can_be_read_on_cards_and_beside_them() {
        for colors in [Colors::LIGHT, Colors::DARK] {
            let Colors { text, weak, accent, good, warn, bad, .. } = colors;
            for color in [text, weak, accent, good, warn, bad] {
                for behind in [colors.card, colors.ground] {
                    assert!(contrast(color, behind) >= CONTRAST, "{color:?} on {behind:?}");
                }
            }
        }
        assert!(contrast(Color32::WHITE, Colors::PRIMARY) >= CONTRAST);
    }
}
