//! A text editor for TOML and scripts that numbers its lines and underlines mistakes.

use std::ops::Range;
use std::path::PathBuf;

use egui::text::{CCursor, CCursorRange, LayoutJob, TextFormat};
use egui::{
    Align2, Color32, FontId, Galley, Id, Label, Margin, Pos2, RichText, ScrollArea, Sense, Stroke,
    TextBuffer, TextEdit, TextStyle, Ui, Vec2, Visuals,
};

use crate::command::{Command, Draft};
use crate::theme;
use crate::view::draft::{DraftText, Drafts};

/// The room for the numbers of lines, in points.
const NUMBERS_WIDTH: i8 = 42;

/// State of an editor.
#[derive(Default)]
pub struct Editor {
    /// The text of this frame.
    buffer: String,
    /// A byte to put the cursor at.
    jump: Option<usize>,
    /// The file of the text: another one is shown from its beginning.
    file: Option<PathBuf>,
    /// The first mistake of a script when it was drawn last. A new one is brought into view.
    marked: Option<Range<usize>>,
}

impl Editor {
    /// Lists what is wrong with a text. A click puts the cursor at the place; returns whether there
    /// was one.
    pub fn problems_ui(&mut self, ui: &mut Ui, text: &DraftText) -> bool {
        let mut clicked = false;
        let wrong = theme::text(ui.visuals(), theme::BAD);
        for problem in text.problems.iter().take(6) {
            // Of a script's mistake, only the line is known.
            let place = match text.path.as_deref().and_then(|path| path.extension()) {
                Some(ending) if ending == "rhai" => format!("line {}", problem.line),
                _ => format!("line {}, column {}", problem.line, problem.column),
            };
            let place = format!("{place}: {}", problem.message);
            let row = ui.add(Label::new(RichText::new(place).color(wrong)).sense(Sense::click()));
            if row.clicked()
                && let Some(span) = &problem.span
            {
                self.jump = Some(span.start);
                clicked = true;
            }
            let more = [
                problem.expected.as_ref().map(|text| format!("expected {text}")),
                problem.nearest.as_ref().map(|name| format!("did you mean `{name}`?")),
                problem.help.clone(),
            ];
            let more: Vec<String> = more.into_iter().flatten().collect();
            if !more.is_empty() {
                ui.weak(more.join("; "));
            }
        }
        clicked
    }

    /// Draws the editor over one of the drafts.
    pub fn draft_ui(
        &mut self,
        ui: &mut Ui,
        drafts: &Drafts,
        draft: Draft,
        commands: &mut Vec<Command>,
    ) {
        let (name, hint) = match draft {
            Draft::Scenario => ("Text of the scenario", ""),
            Draft::Stack => ("Text of the stack", "Empty: every parameter has its default."),
            Draft::Script => ("Text of the script", ""),
        };
        let comment = if draft == Draft::Script { "//" } else { "#" };
        let edited = self.ui(ui, [name, hint, comment], drafts.text(draft));
        commands.extend(edited.map(|text| Command::Edit(draft, text)));
    }

    /// Draws the editor over `draft`; returns the new text if it was edited. `name` is for screen
    /// readers, and `comment` begins a comment.
    fn ui(
        &mut self,
        ui: &mut Ui,
        [name, hint, comment]: [&str; 3],
        draft: &DraftText,
    ) -> Option<String> {
        if self.buffer != draft.text {
            draft.text.clone_into(&mut self.buffer);
        }
        let mut area = ScrollArea::vertical().id_salt(name).auto_shrink(false);
        if self.file != draft.path {
            self.file.clone_from(&draft.path);
            area = area.scroll_offset(Vec2::ZERO);
        }
        let mut spans: Vec<Range<usize>> =
            draft.problems.iter().filter_map(|problem| problem.span.clone()).collect();
        spans.sort_by_key(|span| span.start);
        // The id holds the history of undo, which must not bring back the text of another file.
        let id = ui.make_persistent_id((name, &draft.path));
        let mut layouter = |ui: &Ui, buffer: &dyn TextBuffer, width: f32| {
            layout(ui, buffer.as_str(), comment, &spans, width)
        };
        let jump = self
            .jump
            .take()
            .map(|byte| self.buffer.get(..byte).map_or(0, |before| before.chars().count()));
        // Mistakes of TOML come and go with each keystroke, where the cursor is anyway.
        let first = spans.first().filter(|_| comment != "#").cloned();
        let is_new = std::mem::replace(&mut self.marked, first.clone()) != first;
        let revealed = first.filter(|_| is_new).and_then(|span| self.buffer.get(..span.start));
        let revealed = revealed.map(|before| before.chars().count());
        let buffer = &mut self.buffer;
        let changed = area.show(ui, |ui| {
            let edit = TextEdit::multiline(buffer)
                .id(id)
                .hint_text(hint.to_owned())
                .code_editor()
                // Tab leaves the editor, as it leaves every other field; TOML needs no tabs.
                .lock_focus(false)
                .desired_width(f32::INFINITY)
                .margin(Margin { left: NUMBERS_WIDTH, ..Margin::symmetric(4, 2) })
                .desired_rows(20)
                .layouter(&mut layouter);
            let mut output = edit.show(ui);
            draw_line_numbers(ui, &output.galley, output.galley_pos);
            let label = name.to_owned();
            output.response.response.widget_info(|| {
                egui::WidgetInfo::labeled(
                    egui::accesskit::Role::MultilineTextInput,
                    true,
                    label.clone(),
                )
            });
            if let Some(at) = jump {
                put_cursor(ui, id, at, &mut output.state);
            }
            if let Some(at) = jump.or(revealed) {
                let place = output.galley.pos_from_cursor(CCursor::new(at));
                ui.scroll_to_rect(
                    place.translate(output.galley_pos.to_vec2()),
                    Some(egui::Align::Center),
                );
            }
            output.response.response.changed()
        });
        changed.inner.then(|| self.buffer.clone())
    }
}

/// Writes the number of each visible line beside its first row. The text begins at `corner`.
fn draw_line_numbers(ui: &Ui, galley: &Galley, corner: Pos2) {
    let font = TextStyle::Monospace.resolve(ui.style());
    let lines = galley.rows.split_inclusive(|row| row.ends_with_newline);
    for (number, rows) in (1..).zip(lines) {
        let place = rows[0].rect().translate(corner.to_vec2());
        if ui.clip_rect().y_range().intersects(place.y_range()) {
            let at = Pos2::new(corner.x - 8.0, place.top());
            ui.painter().text(at, Align2::RIGHT_TOP, number, font.clone(), weak(ui.visuals()));
        }
    }
}

fn put_cursor(ui: &Ui, id: Id, at: usize, state: &mut egui::text_edit::TextEditState) {
    state.cursor.set_char_range(Some(CCursorRange::one(CCursor::new(at))));
    state.clone().store(ui.ctx(), id);
    ui.memory_mut(|memory| memory.request_focus(id));
}

/// The text with comments and headings in their colours, and mistakes underlined. Lines wrap at
/// `width`.
fn layout(
    ui: &Ui,
    text: &str,
    comment_mark: &str,
    wrong: &[Range<usize>],
    width: f32,
) -> std::sync::Arc<Galley> {
    let font = TextStyle::Monospace.resolve(ui.style());
    let bad = theme::text(ui.visuals(), theme::BAD);
    let mut job = LayoutJob::default();
    job.wrap.max_width = width;
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let end = start + line.len();
        let comment = start + comment_of(line, comment_mark).unwrap_or(line.len());
        let heading = theme::text(ui.visuals(), theme::ACTION);
        let is_heading = line.trim_start().starts_with('[') || line.starts_with("fn ");
        let color = if is_heading { heading } else { ui.visuals().text_color() };
        append(&mut job, text, start..comment, &font, [color, bad], wrong);
        append(&mut job, text, comment..end, &font, [weak(ui.visuals()), bad], wrong);
        start = end;
    }
    ui.fonts_mut(|fonts| fonts.layout_job(job))
}

fn weak(visuals: &Visuals) -> Color32 {
    visuals.weak_text_color()
}

/// Where the comment of a line begins: at the first `mark` outside of quotes.
fn comment_of(line: &str, mark: &str) -> Option<usize> {
    let mut quote = None;
    for (place, letter) in line.char_indices() {
        match (letter, quote) {
            (_, None) if line[place..].starts_with(mark) => return Some(place),
            ('"' | '\'', None) => quote = Some(letter),
            (letter, Some(open)) if letter == open => quote = None,
            (_, _) => {}
        }
    }
    None
}

/// Appends a part of the text in pieces that are right or wrong as a whole, each in its colour.
fn append(
    job: &mut LayoutJob,
    text: &str,
    part: Range<usize>,
    font: &FontId,
    [right, bad]: [Color32; 2],
    wrong: &[Range<usize>],
) {
    let mut start = part.start;
    while start < part.end {
        let here =
            wrong.iter().find(|span| span.start <= start && start < span.end.max(span.start + 1));
        let end = match here {
            Some(span) => span.end.max(span.start + 1).min(part.end),
            None => wrong
                .iter()
                .map(|span| span.start)
                .find(|begin| *begin > start)
                .unwrap_or(part.end)
                .min(part.end),
        };
        let end = (end..=part.end).find(|end| text.is_char_boundary(*end)).unwrap_or(part.end);
        let underline = if here.is_some() { Stroke::new(1.5, bad) } else { Stroke::NONE };
        let color = if here.is_some() { bad } else { right };
        job.append(
            &text[start..end],
            0.0,
            TextFormat { font_id: font.clone(), color, underline, ..TextFormat::default() },
        );
        start = end;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pieces(text: &str, wrong: &[Range<usize>]) -> Vec<(String, bool)> {
        let mut job = LayoutJob::default();
        append(
            &mut job,
            text,
            0..text.len(),
            &FontId::monospace(12.0),
            [Color32::WHITE, Color32::RED],
            wrong,
        );
        assert_eq!(job.text, text);
        job.sections
            .iter()
            .map(|section| {
                (
                    job.text[section.byte_range.start.0..section.byte_range.end.0].to_owned(),
                    section.format.underline != Stroke::NONE,
                )
            })
            .collect()
    }

    #[test]
    fn what_is_wrong_is_underlined_and_nothing_is_lost() {
        let found = pieces("nodes = -3 # few", std::slice::from_ref(&(8..10)));
        assert_eq!(
            found,
            [("nodes = ".to_owned(), false), ("-3".to_owned(), true), (" # few".to_owned(), false)]
        );
    }

    #[test]
    fn a_span_of_no_width_and_one_beyond_the_text_do_no_harm() {
        assert_eq!(
            pieces("ab", &[1..1, 50..60]),
            [("a".to_owned(), false), ("b".to_owned(), true)]
        );
        assert_eq!(
            pieces("größe", std::slice::from_ref(&(2..3)))
                .iter()
                .map(|piece| piece.0.as_str())
                .collect::<String>(),
            "größe"
        );
    }

    #[test]
    fn a_comment_begins_at_a_number_sign_outside_of_quotes() {
        assert_eq!(comment_of("name = \"a # b\" # c\n", "#"), Some(15));
        assert_eq!(comment_of("x = 1", "#"), None);
    }
}
