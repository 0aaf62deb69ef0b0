//! The methods and paths that a route matches, and whether an operation fits them.

use hms_machine::protocol::{METHODS, Protocol, Wire};

/// Any segment of a path, as a regular expression.
const ANY_SEGMENT: &str = "[^/]+";
const SPECIAL: &str = r"\.+*?()|[]{}^$";

/// How many of an operation's requests meet a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) enum Fit {
    All,
    /// Some, or it is not known.
    Maybe,
    Never,
}

/// The segments of a path; `None` stands for any.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) struct Template(Vec<Option<String>>);

impl Template {
    /// That of an operation, unless a variable may be more or less than one segment.
    pub(super) fn of(wire: &Wire) -> Option<Template> {
        let path = wire.path.as_deref().filter(|it| !it.contains(['*', '?']))?;
        let segment = |text: &str| {
            let is_bracketed = text.starts_with(['{', '<']) && text.ends_with(['}', '>']);
            if is_bracketed || text.starts_with(':') {
                return Some(None);
            }
            (!text.contains(['{', '<'])).then(|| Some(text.to_owned()))
        };
        path.split('/').map(segment).collect::<Option<_>>().map(Template)
    }

    /// The path, if it has no variable.
    pub(in crate::settings) fn literal(&self) -> Option<String> {
        Some(self.0.iter().cloned().collect::<Option<Vec<_>>>()?.join("/"))
    }

    /// A regular expression of RE2 for the whole path.
    pub(in crate::settings) fn regex(&self) -> String {
        let escape = |c: char| SPECIAL.contains(c).then_some('\\').into_iter().chain([c]);
        let segment = |segment: &Option<String>| match segment {
            Some(text) => text.chars().flat_map(escape).collect(),
            None => ANY_SEGMENT.to_owned(),
        };
        Vec::from_iter(self.0.iter().map(segment)).join("/")
    }
}

/// The paths that a condition takes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::settings) enum Paths {
    #[default]
    All,
    /// Those that begin with this text.
    Prefix(Template),
    /// Those that begin with these whole segments.
    Below(Template),
    Whole(Template),
    Unknown,
}

fn segments(path: &str) -> Template {
    Template(path.split('/').map(|segment| Some(segment.to_owned())).collect())
}

impl Paths {
    pub(in crate::settings) fn exact(path: &str) -> Paths {
        Paths::Whole(segments(path))
    }

    pub(in crate::settings) fn prefix(path: &str) -> Paths {
        if matches!(path, "" | "/") { Paths::All } else { Paths::Prefix(segments(path)) }
    }

    pub(in crate::settings) fn below(path: &str) -> Paths {
        if path == "/" { Paths::All } else { Paths::Below(segments(path.trim_end_matches('/'))) }
    }

    /// Understands what [`Template::regex`] writes, also with `.*` at the end.
    pub(in crate::settings) fn regex(regex: &str) -> Paths {
        let regex = regex.strip_prefix('^').unwrap_or(regex);
        let regex = regex.strip_suffix('$').filter(|rest| !rest.ends_with('\\')).unwrap_or(regex);
        let start = regex.strip_suffix(".*");
        let body = start.unwrap_or(regex);
        let plain = body.replace(ANY_SEGMENT, "\0").replace('\\', "");
        let segment = |text: &str| (text != "\0").then(|| text.to_owned());
        let template = Template(plain.split('/').map(segment).collect());
        match start {
            _ if template.regex() != body => Paths::Unknown,
            Some("" | "/") => Paths::All,
            Some(_) => Paths::Prefix(template),
            None => Paths::Whole(template),
        }
    }

    pub(in crate::settings) fn fit(&self, path: Option<&Template>) -> Fit {
        let (own, path) = match (self, path) {
            (Paths::All, _) => return Fit::All,
            (Paths::Unknown, _) | (_, None) => return Fit::Maybe,
            (Paths::Prefix(own) | Paths::Below(own) | Paths::Whole(own), Some(path)) => {
                (&own.0, &path.0)
            }
        };
        if path.len() < own.len() || (path.len() > own.len() && matches!(self, Paths::Whole(_))) {
            return Fit::Never;
        }
        let fit = |index: usize| {
            let is_open = index + 1 == own.len() && matches!(self, Paths::Prefix(_));
            match (own[index].as_deref(), path[index].as_deref()) {
                (None, Some("")) => Fit::Never,
                (None, _) => Fit::All,
                (Some(own), text) if is_open && text.unwrap_or("").starts_with(own) => Fit::All,
                (Some(own), Some(text)) if own == text => Fit::All,
                (Some(_), Some(_)) => Fit::Never,
                (Some(_), None) => Fit::Maybe,
            }
        };
        (0..own.len()).map(fit).max().unwrap_or(Fit::All)
    }
}

/// The methods that a condition takes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::settings) enum Methods {
    #[default]
    All,
    Only(Vec<String>),
    Unknown,
}

impl Methods {
    /// Reads `GET`, or a regular expression such as `GET|HEAD`.
    pub(in crate::settings) fn parse(text: Option<&str>) -> Methods {
        let names = text.unwrap_or("").trim_matches(['^', '$', '(', ')']).split('|');
        let known = names.map(|name| METHODS.contains(&name).then(|| name.to_owned()));
        known.collect::<Option<_>>().map_or(Methods::Unknown, Methods::Only)
    }

    pub(in crate::settings) fn fit(&self, method: Option<&str>) -> Fit {
        match (self, method) {
            (Methods::All, _) => Fit::All,
            (Methods::Unknown, _) | (_, None) => Fit::Maybe,
            (Methods::Only(all), Some(method)) if all.iter().any(|it| it == method) => Fit::All,
            (Methods::Only(_), Some(_)) => Fit::Never,
        }
    }
}

/// One of the alternatives by which a route takes a request.
#[derive(Clone, Debug, Default)]
pub(in crate::settings) struct Condition {
    pub(in crate::settings) methods: Methods,
    pub(in crate::settings) paths: Paths,
    /// Whether it also asks for what no operation states, such as a header.
    pub(in crate::settings) has_more: bool,
    /// Whether the callee sees another path than the route does.
    pub(in crate::settings) is_rewritten: bool,
    /// Of two that fit, the higher one counts, and then the earlier one.
    pub(in crate::settings) precedence: [usize; 5],
}

impl Condition {
    pub(super) fn method_fit(&self, wire: &Wire) -> Fit {
        let of_grpc = (wire.protocol == Some(Protocol::Grpc)).then_some("POST");
        self.methods.fit(wire.method.as_deref().or(of_grpc))
    }

    pub(super) fn fit(&self, wire: &Wire) -> Fit {
        let path = if self.is_rewritten { None } else { Template::of(wire) };
        let rest = if self.has_more { Fit::Maybe } else { Fit::All };
        self.method_fit(wire).max(self.paths.fit(path.as_ref())).max(rest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_fits_only_if_all_its_requests_do() {
        for (paths, path, fit) in [
            (Paths::prefix("/car"), "/cart/{id}", Fit::All),
            (Paths::below("/car"), "/cart/{id}", Fit::Never),
            (Paths::prefix("/cart/"), "/cart/:id", Fit::All),
            (Paths::prefix("/cart/"), "/cart", Fit::Never),
            (Paths::exact("/cart/7"), "/cart/{id}", Fit::Maybe),
            (Paths::regex(r"^/v1\.2/[^/]+$"), "/v1.2/<id>", Fit::All),
            (Paths::regex("/cart/[^/]+"), "/cart/", Fit::Never),
            (Paths::regex(r"/cart/\d"), "/cart/d", Fit::Maybe),
            (Paths::regex("/cart.*"), "/cart/{id}/pay", Fit::All),
        ] {
            let wire = Wire { path: Some(path.to_owned()), ..Wire::default() };
            assert_eq!(paths.fit(Template::of(&wire).as_ref()), fit, "{paths:?} {path}");
        }
    }
}
