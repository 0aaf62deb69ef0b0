//! Blocks that stand in one line. An export adds its settings to that line, and a review, which
//! compares lines, must see that nothing else has changed.

use super::routes::is_setting;
use super::services::Service;
use super::syntax::Directive;
use crate::secrets::redact;
use crate::settings::Coverage;

/// Longer lines are left out, so that a file of one line takes no quadratic time.
const LINE_LENGTH_MAX: usize = 4_096;
/// The parameters of a server that the model has.
const PARAMETERS: [&str; 3] = ["max_fails=", "fail_timeout=", "max_conns="];

/// Records the first lines of a service's blocks as they would be without settings.
pub(super) fn record(service: &Service<'_>, coverage: &mut Coverage) {
    let locations = service.routes.iter().map(|(route, _)| route.location);
    for block in locations.chain(service.upstream.map(|upstream| upstream.block)) {
        if let Some(text) = without_settings(block) {
            coverage.without_settings.entry(block.place()).or_insert(text);
        }
    }
}

fn without_settings(block: &Directive<'_>) -> Option<String> {
    let mut ranges = Vec::new();
    for child in block.children() {
        let is_of_upstream = matches!(child.word(0), "least_conn" | "random" | "zone");
        if is_setting(child) || is_of_upstream || only_has_settings(child, block) {
            ranges.push(child.span().start..child.close);
        } else if child.word(0) == "server" {
            for pair in child.words.windows(2) {
                if PARAMETERS.iter().any(|name| pair[1].text.starts_with(name)) {
                    ranges.push(pair[0].span.end..pair[1].span.end);
                }
            }
        }
    }

    let text = &block.source.text;
    let (before, after) = text.as_bytes().split_at(block.end);
    let is_break = |byte: &u8| *byte == b'\n';
    let back = before.iter().rev().chain(b"\n").take(LINE_LENGTH_MAX).position(is_break)?;
    let ahead = after.iter().chain(b"\n").take(LINE_LENGTH_MAX).position(is_break)?;
    if ranges.is_empty() || block.close > block.end + ahead {
        return None;
    }

    let start = block.end - back;
    let mut line = text[start..block.end + ahead].to_owned();
    for range in ranges.into_iter().rev() {
        line.replace_range(range.start - start..range.end - start, "");
    }
    let words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
    Some(redact(&words.collect::<Vec<_>>().join(" ")))
}

/// Whether it is a nested location with settings and nothing but the `proxy_pass` of the outer one.
fn only_has_settings(inner: &Directive<'_>, outer: &Directive<'_>) -> bool {
    let rest: Vec<_> = inner.children().iter().filter(|child| !is_setting(child)).collect();
    let [pass] = rest[..] else { return false };
    inner.word(0) == "location"
        && pass.word(0).ends_with("_pass")
        && outer.children().iter().any(|original| original.is_like(pass))
}
