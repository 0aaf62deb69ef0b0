//! Groups the locations by the service that they call, and reads the values of both.
//!
//! Sources: the documentation of `ngx_http_upstream_module` and `ngx_http_proxy_module`.

use std::net::IpAddr;

use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::routes::{KEYWORDS, Route, Routes, Upstream};
use super::syntax::{Directive, parse_time};
use crate::error::BadInput;
use crate::note::NoteKind;
use crate::route::ANY_PATH;
use crate::settings::SystemSettings;
use crate::settings::directives::host_name;
use crate::settings::paths::typical;
use crate::settings::recorder::note;

/// The parameters of a stack file, and the word of `proxy_next_upstream` that switches each on.
pub(in crate::settings) const CONDITIONS: [(&str, &str); 5] = [
    ("retry.refusals", "error"),
    ("retry.resets", "error"),
    ("retry.timeouts", "timeout"),
    ("retry.errors", "http_500"),
    ("retry.unavailable", "http_503"),
];
const DEFAULT_CONDITIONS: [&str; 2] = ["error", "timeout"];
/// The directives of an upstream that say how it chooses a server.
const METHODS: [&str; 5] = ["least_conn", "random", "ip_hash", "hash", "least_time"];
const TIME: &str = "a time such as `500ms` or `5s`";
const COUNT: &str = "a whole number";

/// How a location calls its upstream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Policy {
    pub(super) read_timeout: Duration,
    pub(super) connect_timeout: Duration,
    /// In the order of [`CONDITIONS`].
    pub(super) conditions: [bool; CONDITIONS.len()],
    /// Whether it also repeats a POST, PATCH or LOCK that was sent.
    pub(super) non_idempotent: bool,
    /// 0 sets no limit.
    pub(super) tries: u32,
    /// The time in which it tries further servers; 0 sets no limit.
    pub(super) within: Duration,
}

impl Default for Policy {
    fn default() -> Self {
        Policy {
            read_timeout: Duration::from_secs(60),
            connect_timeout: Duration::from_secs(60),
            conditions: CONDITIONS.map(|(_, word)| DEFAULT_CONDITIONS.contains(&word)),
            non_idempotent: false,
            tries: 0,
            within: Duration::ZERO,
        }
    }
}

/// The parameters of a `server`; `None` where it states none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Parameters {
    pub(super) max_fails: Option<u32>,
    pub(super) fail_timeout: Option<Duration>,
    pub(super) max_conns: Option<u32>,
}

/// An upstream, or an address that locations name directly.
#[derive(Debug, Default)]
pub(super) struct Service<'a> {
    pub(super) upstream: Option<&'a Upstream<'a>>,
    /// The first one stands for the calls whose location is not known.
    pub(super) routes: Vec<(&'a Route<'a>, Policy)>,
}

impl<'a> Service<'a> {
    pub(super) fn directives(&self, name: &str) -> impl Iterator<Item = &'a Directive<'a>> {
        let all = self.upstream.into_iter().flat_map(|upstream| &upstream.directives);
        all.copied().filter(move |directive| directive.word(0) == name)
    }

    /// Whether all its locations have `grpc_pass`.
    pub(super) fn is_grpc(&self) -> bool {
        !self.routes.is_empty() && self.routes.iter().all(|(route, _)| route.module == "grpc")
    }

    /// The line with its only address, if it has no other. nginx then repeats no request and ejects
    /// no server, however many replicas are behind that address.
    pub(super) fn only_address(&self) -> Option<&'a Directive<'a>> {
        let Some(upstream) = self.upstream else {
            return self.routes.first().map(|(route, _)| route.pass);
        };
        let mut servers = self.directives("server");
        let first = servers.next().filter(|first| !has_word(first, "resolve"));
        first.filter(|_| upstream.unread.is_none() && servers.next().is_none())
    }

    /// Whether its servers differ in `max_conns`, apart from backups.
    pub(super) fn has_unequal_limits(&self) -> bool {
        let limits =
            self.directives("server").filter(|server| !has_word(server, "backup")).map(|server| {
                let mut words = server.words.iter().rev();
                words.find_map(|word| word.text.strip_prefix("max_conns=")).unwrap_or("0")
            });
        SortedSet::from_iter(limits).len() > 1
    }

    /// Whether a server has `max_conns`.
    pub(super) fn limits_connections(&self) -> bool {
        let mut words = self.directives("server").flat_map(|server| &server.words);
        words.any(|word| word.text.strip_prefix("max_conns=").is_some_and(|limit| limit != "0"))
    }

    /// The directive that says how a server is chosen.
    pub(super) fn method(&self) -> Option<&'a Directive<'a>> {
        let mut all = self.upstream?.directives.iter().copied();
        all.rfind(|directive| METHODS.contains(&directive.word(0)))
    }
}

/// Whether a directive has this argument.
pub(super) fn has_word(directive: &Directive<'_>, text: &str) -> bool {
    directive.words[1..].iter().any(|word| word.text == text)
}

/// The services by name. `found` gets notes.
pub(super) fn group<'a>(
    all: &'a Routes<'a>,
    found: &mut SystemSettings,
) -> Result<SortedMap<String, Service<'a>>, BadInput> {
    let mut services: SortedMap<String, Service> = SortedMap::new();
    let mut upstreams = SortedMap::new();
    for upstream in &all.upstreams {
        let name = upstream.block.word(1);
        if name.is_empty() || name.contains(|sign: char| sign.is_control() || sign == '$') {
            let fix = "write a name, and fill in any variables";
            return Err(upstream.block.bad("this `upstream` has no valid name", fix));
        }
        if upstreams.insert(name.to_lowercase(), name).is_some() {
            let fix = "give the files of one nginx, and each only once";
            return Err(upstream.block.bad("another upstream has this name", fix));
        }
        services.entry(name.to_owned()).or_default().upstream = Some(upstream);
        for directive in &upstream.directives {
            let name = directive.word(0);
            if !matches!(name, "server" | "zone") && !METHODS.contains(&name) {
                found.unread.add_key("nginx", name, KEYWORDS, directive.place());
            }
        }
    }
    // The location that takes any path, or else the shortest prefix, gets most kinds of request.
    let mut routes: Vec<_> = (all.routes.iter())
        .map(|route| {
            let words = &route.location.words;
            let is_special = route.location.word(1).starts_with(['~', '=']);
            let is_limited = all.leads_to(route, None, &typical(ANY_PATH)) != Some(true);
            let length = words[words.len() - 1].text.len();
            let kind = (route.upgrades, all.pattern(route).is_named());
            ((all.split_to(route).is_some(), is_limited, is_special, kind, length), route)
        })
        .collect();
    routes.shared_sort_by_key(|(rank, _)| *rank);
    let mut addresses = SortedMap::new();
    for (_, route) in routes {
        let url = route.pass.word(1);
        let (scheme, address) = url.split_once("://").unwrap_or(("", url));
        // A variable may follow the address, as in `http://api$request_uri`.
        let host = address.rsplit('@').next().and_then(|rest| rest.split(['/', '$', '?']).next());
        let placeholder = name_of_placeholder(address);
        if placeholder.is_some() {
            let text = "a host that `envsubst` fills in is the service that its variable names";
            note(found, NoteKind::Assumed, route.pass.place(), text.to_owned());
        }
        let host = host.unwrap_or("");
        let upstream = upstreams.get(&host.to_lowercase()).map(|name| (*name).to_owned());
        let Some(name) =
            upstream.or(placeholder).or_else(|| name_address(scheme, host, &mut addresses))
        else {
            let text = "a location whose upstream is a variable or a socket: name it in an \
                        `upstream` block";
            note(found, NoteKind::Ignored, route.pass.place(), text.to_owned());
            continue;
        };
        services.entry(name).or_default().routes.push((route, policy(route)?));
    }
    Ok(services)
}

/// The service at an address. The first to ask for a short name gets it, and `taken` records its
/// host and port. Another host, namespace or port is another service, with a longer name.
fn name_address<'a>(
    scheme: &str,
    address: &'a str,
    taken: &mut SortedMap<String, (&'a str, u16)>,
) -> Option<String> {
    let stated = address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = stated.unwrap_or((address, if scheme.ends_with('s') { 443 } else { 80 }));
    let host = match host.trim_matches(['[', ']']) {
        "localhost" | "::1" => "127.0.0.1",
        host => host.trim_end_matches(".cluster.local"),
    };
    let short = match host_name(address) {
        Some(name) => name.to_owned(),
        None => host.parse::<IpAddr>().ok().map(|_| format!("port-{port}"))?,
    };
    let (first, first_port) = *taken.entry(short.clone()).or_insert((host, port));
    let is_same = port == first_port && (host == first || host == short || first == short);
    Some(if is_same { short } else { format!("{}-{port}", host.replace(['.', ':'], "-")) })
}

/// The words of `proxy_next_upstream` that apply to a location.
pub(super) fn conditions<'a>(route: &Route<'a>) -> Vec<&'a str> {
    let [_, _, next_upstream, ..] = route.settings;
    match next_upstream {
        Some(list) if has_word(list, "off") => Vec::new(),
        Some(list) => list.words[1..].iter().map(|word| word.text.as_str()).collect(),
        None => DEFAULT_CONDITIONS.to_vec(),
    }
}

fn policy(route: &Route<'_>) -> Result<Policy, BadInput> {
    let [read_timeout, connect_timeout, next_upstream, tries, within] = route.settings;
    let default = Policy::default();
    let words = conditions(route);
    if let Some(list) = next_upstream {
        for index in 1..list.words.len().max(2) {
            let is_word = |text: &str| (!text.is_empty() && !text.contains('$')).then_some(());
            parsed(list, list.word(0), list.word(index), "a list of conditions", is_word)?;
        }
    }
    Ok(Policy {
        read_timeout: argument(read_timeout, TIME, parse_time)?.unwrap_or(default.read_timeout),
        connect_timeout: argument(connect_timeout, TIME, parse_time)?
            .unwrap_or(default.connect_timeout),
        conditions: CONDITIONS.map(|(_, word)| words.contains(&word)),
        non_idempotent: words.contains(&"non_idempotent"),
        tries: argument(tries, COUNT, |text| text.parse().ok())?.unwrap_or(default.tries),
        within: argument(within, TIME, parse_time)?.unwrap_or(default.within),
    })
}

/// The parameters of a `server` of an upstream. `found` gets notes.
pub(super) fn parameters(
    server: &Directive<'_>,
    found: &mut SystemSettings,
) -> Result<Parameters, BadInput> {
    let mut parameters = Parameters::default();
    for (name, text) in server.words.iter().skip(2).filter_map(|word| word.text.split_once('=')) {
        let count = || parsed(server, name, text, COUNT, |text| text.parse().ok());
        match name {
            "max_fails" => parameters.max_fails = Some(count()?),
            "max_conns" => parameters.max_conns = Some(count()?),
            "fail_timeout" => {
                let seconds = |text: &str| parse_time(text).filter(|_| !text.contains("ms"));
                let what = "a time in whole seconds, such as `10s`";
                parameters.fail_timeout = Some(parsed(server, name, text, what, seconds)?);
            }
            "weight" | "slow_start" => {
                note(found, NoteKind::Ignored, server.place(), format!("`{name}` of a server"));
            }
            _ => {
                let known = ["max_fails", "max_conns", "fail_timeout"];
                found.unread.add_key("nginx", name, &known, server.place());
            }
        }
    }
    Ok(parameters)
}

/// The only argument of a directive, if there is such a directive.
fn argument<T>(
    directive: Option<&Directive<'_>>,
    what: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Option<T>, BadInput> {
    let Some(directive) = directive else { return Ok(None) };
    if directive.words.len() > 2 {
        let cause = format!("`{}` has more than one value", directive.word(0));
        return Err(directive.bad(cause, "end it with `;`"));
    }
    parsed(directive, directive.word(0), directive.word(1), what, parse).map(Some)
}

/// A value. No message quotes it.
fn parsed<T>(
    directive: &Directive<'_>,
    name: &str,
    text: &str,
    what: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<T, BadInput> {
    parse(text).ok_or_else(|| {
        if text.contains('$') {
            let fix = "fill the variables in first, for example with `envsubst`";
            directive.bad(format!("`{name}` is a variable, not {what}"), fix)
        } else {
            directive.bad(format!("`{name}` is not {what}"), &format!("write {what}"))
        }
    })
}

/// `cart` for `${CART_HOST}:80`. The variables of nginx itself are written in lower case.
pub(super) fn name_of_placeholder(address: &str) -> Option<String> {
    const ENDINGS: [&str; 7] = ["ADDR", "ADDRESS", "ENDPOINT", "HOST", "HOSTNAME", "URI", "URL"];
    let variable = address.strip_prefix('$')?.trim_start_matches('{');
    let variable =
        variable.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '_').next()?;
    let (name, ending) = variable.rsplit_once('_')?;
    ENDINGS.contains(&ending).then(|| name.to_ascii_lowercase().replace('_', "-"))
}
