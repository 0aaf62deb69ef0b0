//! Names of operations, without the data of single requests that span names may hold.

use std::collections::BTreeMap;

/// Longer names are cut to this many characters.
const LENGTH_MAX: usize = 60;

/// A part of a path that fewer spans have is taken for the data of one request.
pub(crate) const SPANS_OF_A_ROUTE_MIN: usize = 5;
/// Among fewer spans, real routes are as rare as that.
const SPANS_TO_COUNT_MIN: usize = 100;

/// Endings that make a word with a dot a file, and not `first.last`.
const FILE_ENDINGS: [&str; 10] =
    ["html", "htm", "php", "jsp", "aspx", "json", "xml", "js", "css", "ico"];

const HTTP_METHODS: [&str; 7] = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"];

/// The operation that a span's name stands for: `shop.Cart/Get` is `Get`, `GET /users/42?key=1` is
/// `GET /users/{id}`, and a statement of SQL is its first word.
pub(crate) fn operation_name(span: &str) -> String {
    let span = span.split(['?', '#', ';', '=', '\'', '"', '(']).next().unwrap_or(span);
    let mut words = span.split_whitespace();
    let first = words.next().unwrap_or("");
    let name = match (rpc_method(first), words.next()) {
        (Some(method), _) => without_ids(method),
        (None, Some(second)) if is_http_method(first) || is_http_method(second) => {
            format!("{} {}", without_ids(first), without_ids(second))
        }
        (None, _) => without_ids(first),
    };
    let name: String = name.trim_end_matches('.').chars().take(LENGTH_MAX).collect();
    if name.is_empty() { "request".to_owned() } else { name }
}

/// The path of a URL or a route, without its query and its ids.
pub(crate) fn path_without_ids(url: &str) -> Option<String> {
    let url = url.split(['?', '#', ';']).next().unwrap_or(url);
    let path = without_host(url);
    if !path.starts_with('/') || path.contains([' ', '=', '\'', '"', '(']) {
        return None;
    }
    Some(grpc_path(path).filter(|path| has_package(path)).unwrap_or_else(|| without_ids(path)))
}

/// `/package.Service/Method`, if a name or a path has the shape of a method of gRPC.
pub(crate) fn grpc_path(name: &str) -> Option<String> {
    let (service, method) = match name.split_once('.') {
        // The names of OpenCensus, and of gRPC's own tracing.
        Some(("Recv" | "Sent", rest)) => rest.rsplit_once(['.', '/'])?,
        // The instrumentation of Node.js puts this before the package.
        Some(("grpc", rest)) if !rest.starts_with("health.") => rest.split_once('/')?,
        Some(_) | None => name.trim_start_matches('/').split_once('/')?,
    };
    let service = service.trim_start_matches('/');
    let is_identifier = |word: &str| {
        word.starts_with(|letter: char| letter.is_ascii_alphabetic())
            && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let is_method = service.rsplit('.').next()?.starts_with(char::is_uppercase)
        && service.split('.').chain([method]).all(is_identifier);
    is_method.then(|| format!("/{service}/{method}"))
}

/// Whether a [`grpc_path`] begins with a package, unlike `/Home/Index` or `/Ann.Lee/profile`.
pub(crate) fn has_package(path: &str) -> bool {
    path.trim_start_matches('/').starts_with(char::is_lowercase)
}

/// How many spans have each part of a path. A name or a token need not look like an id, but it is
/// rare.
#[derive(Default)]
pub(crate) struct PathParts {
    spans: usize,
    counts: BTreeMap<String, usize>,
}

impl PathParts {
    /// Counts `spans` spans of this operation.
    pub(crate) fn count(&mut self, operation: &str, spans: usize) {
        self.spans += spans;
        for part in operation.split('/').skip(1) {
            *self.counts.entry(part.to_owned()).or_default() += spans;
        }
    }

    /// The operation with `{id}` for the rare parts of its path.
    pub(crate) fn without_rare(&self, operation: &str) -> String {
        if self.spans < SPANS_TO_COUNT_MIN {
            return operation.to_owned();
        }
        let is_rare = |part: &str| {
            !part.is_empty() && self.counts.get(part).is_none_or(|n| *n < SPANS_OF_A_ROUTE_MIN)
        };
        let mut parts: Vec<&str> = operation.split('/').collect();
        for part in parts.iter_mut().skip(1).filter(|part| is_rare(part)) {
            *part = "{id}";
        }
        parts.join("/")
    }
}

fn is_http_method(word: &str) -> bool {
    HTTP_METHODS.iter().any(|method| word.eq_ignore_ascii_case(method))
}

/// The method of `package.Service/Method` or `Service/Method`.
fn rpc_method(name: &str) -> Option<&str> {
    let (service, method) = name.trim_start_matches('/').split_once('/')?;
    let is_service = service.contains('.') || service.starts_with(char::is_uppercase);
    (is_service && !method.contains('/')).then_some(method)
}

/// A path or a word in which whatever looks like an id, an address or a token is `{id}`. A URL
/// loses its host, where it may have a password.
fn without_ids(word: &str) -> String {
    let path = without_host(word);
    let is_id = |part: &str| {
        let digits = part.bytes().filter(u8::is_ascii_digit).count();
        digits >= 3 || (digits > 0 && digits == part.len()) || part.contains(['@', '%'])
    };
    let mut parts: Vec<&str> = path.split('/').collect();
    for (place, part) in parts.iter_mut().enumerate() {
        // Before the first slash, a dot joins the parts of a method's name.
        if is_id(part) || is_token(part) || (place > 0 && is_dotted_name(part)) {
            *part = "{id}";
        }
    }
    parts.join("/")
}

fn without_host(url: &str) -> &str {
    match url.split_once("://") {
        Some((_, rest)) => rest.find('/').map_or("/", |start| &rest[start..]),
        None => url,
    }
}

/// Random letters change their case far more often than a name in camel case does.
fn is_token(part: &str) -> bool {
    let is_rise = |pair: &[u8]| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
    let rises = part.as_bytes().windows(2).filter(|pair| is_rise(pair)).count();
    part.len() >= 12 && 4 * rises >= part.len()
}

/// Such as `jane.doe`, but not `index.html` or `v1.2`.
fn is_dotted_name(part: &str) -> bool {
    part.rsplit_once('.').is_some_and(|(first, last)| {
        !first.is_empty() && last.starts_with(char::is_alphabetic) && !FILE_ENDINGS.contains(&last)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_keeps_the_operation_and_loses_the_data_of_its_request() {
        for (span, operation) in [
            ("/shop.v1.Cart/Get", "Get"),
            ("Cart/Get", "Get"),
            ("GET /api/v2/cart", "GET /api/v2/cart"),
            ("HTTP GET", "HTTP GET"),
            ("GET /users/7/orders/a81f22c0?token=abc", "GET /users/{id}/orders/{id}"),
            ("get /users/ann@example.com", "get /users/{id}"),
            ("POST https://ann:secret@example.com/pay", "POST /pay"),
            ("SELECT * FROM users WHERE name = 'Ann'", "SELECT"),
            ("GET /users/ann.lee/index.html", "GET /users/{id}/index.html"),
            ("GET /reset/qTwRzpLkVbnMxCdY", "GET /reset/{id}"),
            ("GET /listRecommendationsForUser", "GET /listRecommendationsForUser"),
            ("", "request"),
        ] {
            assert_eq!(operation_name(span), operation);
        }
    }

    #[test]
    fn a_part_of_a_path_that_few_spans_have_is_an_id() {
        let mut parts = PathParts::default();
        parts.count("GET /users/annlee", 1);
        assert_eq!(parts.without_rare("GET /users/annlee"), "GET /users/annlee");
        parts.count("GET /users/me", 200);
        assert_eq!(parts.without_rare("GET /users/annlee"), "GET /users/{id}");
        assert_eq!(parts.without_rare("GET /users/me"), "GET /users/me");
        assert_eq!(parts.without_rare("Get"), "Get");
    }
}
