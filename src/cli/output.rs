//! Where text goes: data to stdout, messages to stderr. Both drop colours for pipes and `NO_COLOR`.
//!
//! Names come from files. On a terminal, control characters in them could move the cursor or hide
//! text, so their codes are shown instead.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::built_in::readable;
use crate::failure::Failure;
use crate::style::{Style, paint};

/// Whether `--quiet` was given.
static HINTS_HIDDEN: AtomicBool = AtomicBool::new(false);

/// Writes `text` to stdout, to a pipe or file as it is. A reader that has gone away
/// (`hms … | head`) is not an error.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let text = readable(text);
    let text = if io::stdout().is_terminal() { visible(&text) } else { Cow::Borrowed(&*text) };
    let mut out = anstream::stdout().lock();
    unless_closed(out.write_all(text.as_bytes()).and_then(|()| out.flush()))
}

/// The same, for a value of JSON on lines of its own.
pub(crate) fn print_json(value: &serde_json::Value) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(value).expect("a value is JSON");
    print(&format!("{text}\n"))
}

/// Writes a line to stderr. If even that fails, the error cannot be reported anywhere.
pub(crate) fn message(text: &str) {
    let mut out = anstream::stderr().lock();
    let _ = writeln!(out, "{}", visible(&readable(text)));
}

/// A text after a label, on lines of at most 100 characters unless a word is longer.
pub(crate) fn wrapped(label: &str, words: &str) -> String {
    let first = if label.is_empty() { String::new() } else { format!("{label} ") };
    let others = " ".repeat(first.len());
    let options = textwrap::Options::new(100)
        .initial_indent(&first)
        .subsequent_indent(&others)
        .break_words(false)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::fill(words, options) + "\n"
}

/// The notes below a result, after an empty line.
pub(crate) fn notes(notes: &[String]) -> String {
    let gap = if notes.is_empty() { "" } else { "\n" };
    notes.iter().fold(gap.to_owned(), |text, note| text + &wrapped("Note:", note))
}

/// Turns [`hint`] and [`next`] off for the rest of the process.
pub(crate) fn hide_hints() {
    HINTS_HIDDEN.store(true, Ordering::Relaxed);
}

/// Writes a line to stderr, unless `--quiet` was given.
pub(crate) fn hint(text: &str) {
    if !HINTS_HIDDEN.load(Ordering::Relaxed) {
        message(text);
    }
}

/// The hint at the end of a command: where its results are, and the commands that are useful next,
/// each as it can be typed. Commands whose output is data give none.
pub(crate) fn next(note: &str, commands: &[String]) {
    let lines: String = commands.iter().map(|command| format!("\n  {command}")).collect();
    let next = if commands.is_empty() { "" } else { "Next:" };
    hint(&paint(Style::Dim, &format!("\n{}{lines}", format!("{note} {next}").trim())));
}

/// Success, also if the reader has closed the pipe.
fn unless_closed(written: io::Result<()>) -> Result<(), Failure> {
    match written {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::Failed(format!("cannot write to stdout: {error}")))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// The text with codes such as `\u{7}` for control characters and for marks that turn the direction
/// of writing. Line ends, tabs and colours stay.
pub(crate) fn visible(text: &str) -> Cow<'_, str> {
    let hidden = |letter: char| {
        let turns = matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        turns || (letter.is_control() && !matches!(letter, '\n' | '\t'))
    };
    if !text.contains(hidden) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(place) = rest.find(hidden) {
        shown.push_str(&rest[..place]);
        rest = &rest[place..];
        let length = if rest.starts_with("\r\n") { 2 } else { colour(rest) };
        if length > 0 {
            shown.push_str(&rest[..length]);
            rest = &rest[length..];
        } else if let Some(letter) = rest.chars().next() {
            shown.extend(letter.escape_unicode());
            rest = &rest[letter.len_utf8()..];
        }
    }
    shown.push_str(rest);
    Cow::Owned(shown)
}

/// The length of the code for a colour (`ESC [ 1;31 m`) with which `text` begins, or 0.
fn colour(text: &str) -> usize {
    let Some(code) = text.strip_prefix("\u{1b}[") else { return 0 };
    let end = code.find(|letter: char| !letter.is_ascii_digit() && letter != ';');
    end.filter(|end| code[*end..].starts_with('m')).map_or(0, |end| "\u{1b}[".len() + end + 1)
}

/// An output that remembers whether its reader has gone away.
pub(crate) struct Pipe<W: Write> {
    out: W,
    closed: bool,
}

impl<W: Write> Pipe<W> {
    pub(crate) fn new(out: W) -> Self {
        Pipe { out, closed: false }
    }

    /// Whether the reader has gone away.
    pub(crate) fn is_closed(&self) -> bool {
        self.closed
    }

    fn noted<T>(&mut self, written: io::Result<T>) -> io::Result<T> {
        self.closed |=
            written.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe);
        written
    }
}

impl<W: Write> Write for Pipe<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.out.write(bytes);
        self.noted(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        let flushed = self.out.flush();
        self.noted(flushed)
    }
}

/// A terminal for text of any length, which shows it as [`visible`] does, line by line.
pub(crate) struct Terminal<W: Write> {
    out: W,
    line: Vec<u8>,
}

impl<W: Write> Terminal<W> {
    /// Writes to `out`. What follows the last line end is written by `flush`.
    pub(crate) fn new(out: W) -> Self {
        Terminal { out, line: Vec::new() }
    }
}

impl<W: Write> Write for Terminal<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.line.extend_from_slice(bytes);
        if let Some(end) = self.line.iter().rposition(|byte| *byte == b'\n') {
            let lines: Vec<u8> = self.line.drain(..=end).collect();
            self.out.write_all(visible(&String::from_utf8_lossy(&lines)).as_bytes())?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let rest = std::mem::take(&mut self.line);
        self.out.write_all(visible(&String::from_utf8_lossy(&rest)).as_bytes())?;
        self.out.flush()
    }
}

/// Names a file that was renamed, since it may have the user's work.
pub(crate) fn set_aside(path: &std::path::Path) {
    message(&format!("note: a file that may have your edits is now {}", path.display()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_shown_by_their_codes_and_colours_stay() {
        let name = "a\u{1b}]0;x\u{7}b\u{1b}[2J\u{9b}\u{202e}\r";
        assert_eq!(visible(name), "a\\u{1b}]0;x\\u{7}b\\u{1b}[2J\\u{9b}\\u{202e}\\u{d}");
        for text in ["plain ä\tb\r\nc\n", "\u{1b}[1;31mred\u{1b}[0m"] {
            assert_eq!(visible(text), text);
        }
    }

    #[test]
    fn a_terminal_shows_every_line_whole_however_it_is_written() {
        let mut out = Vec::new();
        let mut terminal = Terminal::new(&mut out);
        for byte in "ä\u{7}\nö\u{9b}".as_bytes() {
            terminal.write_all(&[*byte]).unwrap();
        }
        terminal.flush().unwrap();
        assert_eq!(String::from_utf8(out).unwrap(), "ä\\u{7}\nö\\u{9b}");
    }
}
