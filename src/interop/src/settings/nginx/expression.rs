//! Matches a regular expression against all paths of a template at once.
//!
//! It follows the positions in the template at which a match can stand, once for some path and once
//! for every path. An assertion such as `(?!…)` may hold or not, and a back reference may be any
//! text. An expression with other extensions of PCRE is not understood.

use std::cell::Cell;

use crate::route::is_parameter;

/// The deepest nesting of groups.
const DEPTH_MAX: usize = 16;
/// The most steps of one match. Usual expressions take a few hundred.
const STEPS_MAX: usize = 20_000;

/// A set of ASCII characters. The first bit stands for all others too.
type Class = u128;

const SLASH: Class = 1 << b'/';

/// A regular expression that is understood.
#[derive(Debug)]
pub(super) struct Expression(Node);

#[derive(Debug)]
enum Node {
    Class(Class),
    Start,
    End,
    Assertion,
    /// Alternatives, each a sequence.
    Group(Vec<Vec<Node>>),
    Repeat {
        node: Box<Node>,
        min: usize,
        max: Option<usize>,
    },
}

impl Expression {
    pub(super) fn parse(text: &str, ignores_case: bool) -> Option<Expression> {
        let rest = text.strip_prefix("(?i)");
        let ignores_case = ignores_case || rest.is_some();
        let mut parser = Parser { rest: rest.unwrap_or(text), ignores_case };
        let node = parser.group(0)?;
        (text.is_ascii() && parser.rest.is_empty()).then_some(Expression(node))
    }

    /// Whether it is found in every path of a template, or in none.
    pub(super) fn is_found(&self, template: &str) -> Option<bool> {
        // PCRE counts the bytes of other characters.
        let tokens = template.is_ascii().then(|| tokens(template))?;
        let is_found = |in_every_path| {
            let matcher = Matcher { tokens: &tokens, in_every_path, steps: Cell::new(0) };
            Some(matcher.after(&self.0, vec![true; tokens.len() + 1])?.contains(&true))
        };
        if is_found(false)? { is_found(true)?.then_some(true) } else { Some(false) }
    }
}

/// As [`Expression::is_found`], for the expression of a `rewrite`.
pub(super) fn is_found(text: &str, template: &str) -> Option<bool> {
    Expression::parse(text, false)?.is_found(template)
}

struct Parser<'a> {
    rest: &'a str,
    ignores_case: bool,
}

impl Parser<'_> {
    fn take(&mut self, start: &str) -> bool {
        self.rest.strip_prefix(start).inspect(|rest| self.rest = rest).is_some()
    }

    fn next(&mut self) -> Option<u8> {
        let (first, rest) = self.rest.split_at_checked(1)?;
        self.rest = rest;
        first.bytes().next()
    }

    /// The alternatives up to a `)` or the end.
    fn group(&mut self, depth: usize) -> Option<Node> {
        let mut alternatives = vec![Vec::new()];
        while !self.rest.is_empty() && !self.rest.starts_with(')') {
            if self.take("|") {
                alternatives.push(Vec::new());
            } else {
                let atom = self.atom(depth)?;
                alternatives.last_mut()?.push(self.repeated(atom)?);
            }
        }
        Some(Node::Group(alternatives))
    }

    fn atom(&mut self, depth: usize) -> Option<Node> {
        let class = match self.next()? {
            b'^' => return Some(Node::Start),
            b'$' => return Some(Node::End),
            b'(' if depth < DEPTH_MAX => return self.bracketed(depth),
            b'(' | b'*' | b'+' | b'?' | b'{' => return None,
            b'\\' if self.take("b") => return Some(Node::Assertion),
            b'\\' if self.take_back_reference() => {
                let text =
                    Node::Repeat { node: Box::new(Node::Class(Class::MAX)), min: 0, max: None };
                return Some(Node::Group(vec![vec![Node::Assertion, text]]));
            }
            b'\\' => self.escaped()?,
            b'.' => Class::MAX,
            b'[' => return self.class().map(Node::Class),
            sign => 1 << sign,
        };
        Some(Node::Class(self.folded(class)))
    }

    /// Takes the `1` of `\1`, or the `g1` of `\g1`.
    fn take_back_reference(&mut self) -> bool {
        let number = self.rest.strip_prefix('g').unwrap_or(self.rest);
        let rest = number.trim_start_matches(|sign: char| sign.is_ascii_digit());
        let is_reference = rest.len() < number.len();
        if is_reference {
            self.rest = rest;
        }
        is_reference
    }

    /// What follows a `(`.
    fn bracketed(&mut self, depth: usize) -> Option<Node> {
        let is_assertion = ["?=", "?!", "?<=", "?<!"].iter().any(|start| self.take(start));
        if !is_assertion && !self.take("?:") && (self.take("?<") || self.take("?P<")) {
            self.rest = self.rest.split_once('>')?.1;
        }
        let group = self.group(depth + 1)?;
        self.take(")").then_some(if is_assertion { Node::Assertion } else { group })
    }

    /// What follows a `\`.
    fn escaped(&mut self) -> Option<Class> {
        let sign = self.next()?;
        let class = match sign.to_ascii_lowercase() {
            b'd' => range(b'0', b'9'),
            b'w' => range(b'0', b'9') | range(b'a', b'z') | range(b'A', b'Z') | 1 << b'_',
            b's' => range(b'\t', b'\r') | 1 << b' ',
            _ => return (!sign.is_ascii_alphanumeric()).then_some(1 << sign),
        };
        Some(if sign.is_ascii_uppercase() { !class } else { class })
    }

    /// What follows a `[`.
    fn class(&mut self) -> Option<Class> {
        let is_negated = self.take("^");
        let mut class = 0;
        while class == 0 || !self.take("]") {
            let first = self.member()?;
            let is_range =
                first.is_power_of_two() && !self.rest.starts_with("-]") && self.take("-");
            class |= if is_range {
                let last = self.member().filter(|last| last.is_power_of_two() && *last >= first)?;
                (last - first) | last
            } else {
                first
            };
        }
        Some(if is_negated { !self.folded(class) } else { self.folded(class) })
    }

    fn member(&mut self) -> Option<Class> {
        match self.next()? {
            b'\\' => self.escaped(),
            b'[' if self.rest.starts_with(':') => None,
            sign => Some(1 << sign),
        }
    }

    fn folded(&self, class: Class) -> Class {
        let other_case = (class & range(b'a', b'z')) >> 32 | (class & range(b'A', b'Z')) << 32;
        if self.ignores_case { class | other_case } else { class }
    }

    /// An atom with the quantifier that follows it, if one does.
    fn repeated(&mut self, atom: Node) -> Option<Node> {
        let (min, max) = if self.take("*") {
            (0, None)
        } else if self.take("+") {
            (1, None)
        } else if self.take("?") {
            (0, Some(1))
        } else if self.take("{") {
            let (counts, rest) = self.rest.split_once('}')?;
            self.rest = rest;
            let (min, max) = counts.split_once(',').unwrap_or((counts, counts));
            (min.parse().ok()?, if max.is_empty() { None } else { Some(max.parse().ok()?) })
        } else {
            return Some(atom);
        };
        // A lazy quantifier finds the same paths.
        self.take("?");
        Some(Node::Repeat { node: Box::new(atom), min, max })
    }
}

fn range(first: u8, last: u8) -> Class {
    (1 << (last + 1)) - (1 << first)
}

/// A part of a template.
#[derive(Clone, Copy)]
enum Token {
    /// One of these characters.
    One(Class),
    /// Any number of them.
    Many(Class),
}

fn tokens(template: &str) -> Vec<Token> {
    let (start, has_rest) =
        template.split_once('*').map_or((template, false), |(start, _)| (start, true));
    let mut tokens = Vec::new();
    for (position, segment) in start.split('/').enumerate() {
        tokens.extend((position > 0).then_some(Token::One(SLASH)));
        if is_parameter(segment) {
            tokens.extend([Token::One(!SLASH), Token::Many(!SLASH)]);
        } else {
            tokens.extend(segment.bytes().map(|sign| Token::One(1 << sign)));
        }
    }
    tokens.extend(has_rest.then_some(Token::Many(Class::MAX)));
    tokens
}

/// For the place before each token and for the end, whether a match can stand there.
type Positions = Vec<bool>;

struct Matcher<'a> {
    tokens: &'a [Token],
    /// Whether a step must be possible in every path of the template, and not only in one.
    in_every_path: bool,
    steps: Cell<usize>,
}

impl Matcher<'_> {
    /// Where a node ends that begins at these positions; `None` if that takes too many steps.
    fn after(&self, node: &Node, from: Positions) -> Option<Positions> {
        self.steps.set(self.steps.get() + 1);
        if self.steps.get() > STEPS_MAX {
            return None;
        }
        if !from.contains(&true) {
            return Some(from);
        }

        let mut reached = vec![false; from.len()];
        let end = self.tokens.len();
        match node {
            Node::Class(class) => return Some(self.step(*class, &from, false)),
            Node::Start => reached[0] = from[0],
            Node::End => reached[end] = from[end],
            Node::Assertion if self.in_every_path => {}
            Node::Assertion => reached = from,
            Node::Group(alternatives) => {
                for sequence in alternatives {
                    let ends =
                        sequence.iter().try_fold(from.clone(), |at, node| self.after(node, at));
                    add(&mut reached, &ends?);
                }
            }
            Node::Repeat { node, min, max } => {
                reached = (0..*min).try_fold(from, |at, _| self.after(node, at))?;
                for _ in *min..max.unwrap_or(usize::MAX) {
                    let next = match **node {
                        Node::Class(class) => self.step(class, &reached, max.is_none()),
                        _ => self.after(node, reached.clone())?,
                    };
                    if !add(&mut reached, &next) {
                        break;
                    }
                }
            }
        }
        Some(reached)
    }

    /// The positions after a character of a class, or after any number if the class `is_repeated`.
    fn step(&self, class: Class, from: &Positions, is_repeated: bool) -> Positions {
        let mut reached = vec![false; from.len()];
        for (at, token) in self.tokens.iter().enumerate() {
            let (Token::One(signs) | Token::Many(signs)) = *token;
            let fits = if self.in_every_path { signs & !class == 0 } else { signs & class != 0 };
            let is_taken = from[at] && fits;
            match token {
                Token::One(_) => reached[at + 1] |= is_taken,
                Token::Many(_) if self.in_every_path => reached[at + 1] |= is_taken && is_repeated,
                // In some path, it has one more character, and in another none.
                Token::Many(_) => {
                    reached[at] |= is_taken;
                    reached[at + 1] |= reached[at];
                }
            }
        }
        reached
    }
}

/// Adds positions to others, and returns whether one is new.
fn add(positions: &mut Positions, more: &Positions) -> bool {
    let mut has_grown = false;
    for (position, is_added) in positions.iter_mut().zip(more) {
        has_grown |= *is_added && !*position;
        *position |= *is_added;
    }
    has_grown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expression_is_found_in_all_paths_of_a_template_in_none_or_in_some() {
        for (text, all, none, some) in [
            (r"^/api/v\d+/", "/api/v12/{id}", "/api/vx/{id}", "/api/{id}/a"),
            (r"\.php$", "/{id}/a.php", "/{id}/edit", "/a/{id}"),
            (r"(/\.|\.sql$)", "/.git/*", "/a.sqlite", "/a*"),
            (r"^/a/[^/]+(/b)?$", "/a/{id}/b", "/a/{id}/c", "/a/*"),
            (r"(?i)^/[a-c]{2,3}/(?<rest>.*?)$", "/AbC/*", "/abca/*", "/{id}/"),
            (r"^/a|/b$", "/{id}/b", "/b/{id}/", "/{id}"),
            (r"^/[^\W_-]+$", "/a1", "/a-1", "/{id}"),
        ] {
            let expression = Expression::parse(text, false).unwrap();
            let found = [all, none, some].map(|template| expression.is_found(template));
            assert_eq!(found, [Some(true), Some(false), None], "{text}");
        }
    }

    #[test]
    fn what_is_not_understood_is_undecided() {
        for text in [r"/(a)\1", "/a++", "(?>/a)", "/[[:alpha:]]", "/(a", "/a)", "/(?!b)", "/ä"] {
            assert_eq!(is_found(text, "/aa"), None, "{text}");
        }
        assert_eq!(is_found(r"/\.(?!well-known)", "/a"), Some(false));
        assert_eq!(is_found("((a?){999}){999}", "/a"), None);
    }
}
