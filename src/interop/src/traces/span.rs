//! Spans of 64 bytes each, and the names that they share.

use std::collections::{BTreeMap, BTreeSet};

use super::exchange::Exchange;
use super::runtime::Runtime;
use super::table::TableFacts;
use super::{Flaw, System};
use crate::label::is_among;

/// Most spans of one import. They take about 3 GB.
pub const SPANS_MAX: usize = 20_000_000;

/// Longer names are cut to this many characters.
pub(super) const NAME_LENGTH_MAX: usize = 120;

/// Latest start, in ns since 1970: the year 2116. Sums of times cannot overflow below it.
const START_MAX: u64 = 1 << 62;

/// Longest span, in ns: a day.
const DURATION_MAX: u64 = 86_400_000_000_000;

/// A name, by its number. The default is the empty name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Symbol(pub(crate) u32);

/// Where a service runs: its Kubernetes namespace, its environment and its `service.namespace`.
pub(crate) type Location = [Symbol; 3];

/// The ids of a span's trace and of the span.
pub(crate) type SpanKey = (u128, u64);

/// The role of a span, as in OpenTelemetry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Internal, or not stated.
    #[default]
    Internal,
    Server,
    Client,
    Producer,
    Consumer,
}

impl Kind {
    /// From OTLP's number, or a name such as `server`, `SPAN_KIND_SERVER` or SkyWalking's `Entry`.
    pub(super) fn named(text: &str) -> Option<Kind> {
        let kinds = [
            ("2 server entry", Kind::Server),
            ("3 client exit", Kind::Client),
            ("0 1 internal local unspecified", Kind::Internal),
            ("4 producer", Kind::Producer),
            ("5 consumer", Kind::Consumer),
        ];
        let word = enum_value(text);
        kinds.into_iter().find(|(names, _)| is_among(word, names)).map(|(_, kind)| kind)
    }

    pub(crate) fn is_outgoing(self) -> bool {
        matches!(self, Kind::Client | Kind::Producer)
    }

    pub(crate) fn is_incoming(self) -> bool {
        matches!(self, Kind::Server | Kind::Consumer)
    }
}

/// How a span ended. Of the two sides of a call, the greater counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Outcome {
    #[default]
    Succeeded,
    /// It is marked as an error, and no status says whose.
    Error,
    /// Its status blames the request, as 404 does. OpenTelemetry marks such client spans as errors.
    ClientError,
    /// Its status blames the server, with or without a mark.
    ServerError,
}

/// One span.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) trace: u128,
    pub(crate) id: u64,
    /// 0 for a root.
    pub(crate) parent: u64,
    /// In ns, by the clock of its service.
    pub(crate) start: u64,
    /// In ns.
    pub(crate) duration: u64,
    pub(crate) service: Symbol,
    pub(crate) name: Symbol,
    /// For [`Spans::exchange`].
    pub(crate) exchange: u32,
    /// For [`Spans::instance`].
    pub(crate) instance: u16,
    pub(crate) kind: Kind,
    pub(crate) flags: Flags,
}

/// Who has written a span, as hashes of names; 0 for one that is not stated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instance {
    /// The name that is most likely that of a replica.
    pub(crate) replica: u16,
    /// `service.instance.id`, which some SDKs give to each worker process.
    pub(crate) process: u16,
    pub(crate) host: u16,
    pub(crate) runtime: Option<Runtime>,
}

/// What is known of a span besides its names and times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flags(u8);

impl Flags {
    pub(super) const SERVER_ERROR: u8 = 1;
    pub(super) const ERROR: u8 = 2;
    pub(super) const HEALTH_CHECK: u8 = 4;
    pub(super) const FOLLOWS_FROM: u8 = 8;
    pub(super) const CLIENT_ERROR: u8 = 16;
    pub(super) const WRITING_STATEMENT: u8 = 32;
    pub(super) const GETS_CONNECTION: u8 = 64;

    pub(super) fn set(&mut self, flag: u8) {
        self.0 |= flag;
    }

    fn has(self, flag: u8) -> bool {
        self.0 & flag != 0
    }
}

impl Span {
    pub(crate) fn key(&self) -> SpanKey {
        (self.trace, self.id)
    }

    pub(crate) fn parent_key(&self) -> SpanKey {
        (self.trace, self.parent)
    }

    pub(crate) fn end(&self) -> u64 {
        self.start + self.duration
    }

    pub(crate) fn outcome(&self) -> Outcome {
        if self.flags.has(Flags::SERVER_ERROR) {
            Outcome::ServerError
        } else if self.flags.has(Flags::CLIENT_ERROR) {
            Outcome::ClientError
        } else if self.is_marked_as_error() {
            Outcome::Error
        } else {
            Outcome::Succeeded
        }
    }

    pub(crate) fn is_marked_as_error(&self) -> bool {
        self.flags.has(Flags::ERROR)
    }

    pub(crate) fn has_writing_statement(&self) -> bool {
        self.flags.has(Flags::WRITING_STATEMENT)
    }

    /// Whether it only opens a connection, or takes one from a pool.
    pub(crate) fn gets_connection(&self) -> bool {
        self.flags.has(Flags::GETS_CONNECTION)
    }

    /// Whether its name, path or user agent is that of a health check or a scrape of metrics.
    pub(crate) fn is_health_check(&self) -> bool {
        self.flags.has(Flags::HEALTH_CHECK)
    }

    /// Whether it says that its parent does not wait for it.
    pub(crate) fn is_detached(&self) -> bool {
        self.flags.has(Flags::FOLLOWS_FROM) || matches!(self.kind, Kind::Producer | Kind::Consumer)
    }
}

/// The spans of all files of an import.
#[derive(Debug, Default)]
pub struct Spans {
    pub(crate) list: Vec<Span>,
    /// For the span of a consumer, the first span that it links to.
    pub(crate) links: BTreeMap<SpanKey, SpanKey>,
    /// Spans without a usable start or duration, which are not in the list.
    pub(crate) untimed: usize,
    /// The files that were read.
    pub(crate) files: Vec<String>,
    /// The files that are tables.
    pub(crate) tables: Vec<TableFacts>,
    /// The columns of tables that were not read.
    pub(crate) unused_columns: BTreeSet<String>,
    /// For each column of a table, the number of values that were not understood.
    pub(crate) unknown_values: BTreeMap<String, usize>,
    /// A service has a further symbol for each location, since a span has no room for that.
    pub(crate) located: BTreeMap<(Symbol, Location), Symbol>,
    pub(crate) chosen_namespaces: BTreeSet<Symbol>,
    /// The name of symbol 1 comes first.
    names: Vec<Box<str>>,
    symbols: BTreeMap<Box<str>, Symbol>,
    exchanges: Vec<Exchange>,
    exchange_positions: BTreeMap<Exchange, u32>,
    /// Number 1 comes first.
    instances: Vec<Instance>,
    instance_numbers: BTreeMap<Instance, u16>,
}

impl Spans {
    /// The number of spans that were read, with duplicates and those without times.
    pub fn seen(&self) -> usize {
        self.list.len() + self.untimed
    }

    /// Whether a span is a call of a database or a cache.
    pub(crate) fn is_query(&self, span: &Span) -> bool {
        let is_store = matches!(self.exchange(span).system, Some(System::Store | System::TcpStore));
        span.kind == Kind::Client && is_store && !span.gets_connection()
    }

    /// Whether a span is in a namespace or an environment of this name.
    pub fn has_namespace(&self, name: &str) -> bool {
        let symbol = self.symbols.get(name);
        symbol.is_some_and(|symbol| {
            self.located.keys().any(|(_, location)| location.contains(symbol))
        })
    }

    /// Limits the model to the traces that pass this namespace or environment, or another chosen
    /// one. A name that no span has changes nothing.
    pub fn choose_namespace(&mut self, name: &str) {
        self.chosen_namespaces.extend(self.symbols.get(name));
    }

    /// Takes the calls to the host `service.namespace` for calls to that service. If its namespace
    /// is not known, any counts that is not a usual top-level domain.
    pub fn know_service(&mut self, service: &str, namespace: Option<&str>) {
        const DOMAINS: &str = "com org net io co ai me gov edu info cloud app dev de uk fr eu cn";
        let is_its_namespace = |ending: &str| match namespace {
            Some(namespace) => ending == namespace,
            None => !is_among(ending, DOMAINS),
        };
        let prefix = format!("{service}.");
        let later = self.symbols.range(Box::<str>::from(prefix.as_str())..);
        let endings = later.map_while(|(name, host)| Some((name.strip_prefix(&prefix)?, *host)));
        let hosts: BTreeSet<Symbol> =
            endings.filter(|(ending, _)| is_its_namespace(ending)).map(|(_, host)| host).collect();
        if hosts.is_empty() {
            return;
        }
        let peer = self.intern(service);
        for exchange in &mut self.exchanges {
            if hosts.contains(&exchange.short_host) {
                exchange.peer = peer;
            }
        }
    }

    /// The symbol of a service at a location. It has the name of the service.
    pub(super) fn locate(&mut self, service: Symbol, location: Location) -> Symbol {
        if location == Location::default() {
            return service;
        }
        if let Some(known) = self.located.get(&(service, location)) {
            return *known;
        }
        self.names.push(self.name(service).into());
        let symbol = Symbol(self.names.len() as u32);
        self.located.insert((service, location), symbol);
        symbol
    }

    pub(crate) fn name(&self, symbol: Symbol) -> &str {
        match symbol.0.checked_sub(1) {
            Some(index) => &self.names[index as usize],
            None => "",
        }
    }

    /// The symbol of a name. Control characters become spaces, so that every name can stand in a
    /// terminal and in a comment.
    pub(crate) fn intern(&mut self, name: &str) -> Symbol {
        if let Some(symbol) = self.symbols.get(name) {
            return *symbol;
        }
        let printable = |letter: char| if letter.is_control() { ' ' } else { letter };
        let name: String = name.chars().take(NAME_LENGTH_MAX).map(printable).collect();
        let name = name.trim();
        if name.is_empty() {
            return Symbol::default();
        }
        *self.symbols.entry(name.into()).or_insert_with(|| {
            self.names.push(name.into());
            Symbol(self.names.len() as u32)
        })
    }

    pub(crate) fn exchange(&self, span: &Span) -> &Exchange {
        &self.exchanges[span.exchange as usize]
    }

    pub(super) fn intern_exchange(&mut self, exchange: Exchange) -> u32 {
        *self.exchange_positions.entry(exchange).or_insert_with(|| {
            self.exchanges.push(exchange);
            self.exchanges.len() as u32 - 1
        })
    }

    pub(crate) fn instance(&self, span: &Span) -> Instance {
        let position = usize::from(span.instance).checked_sub(1);
        position.map_or_else(Instance::default, |position| self.instances[position])
    }

    /// Once the numbers are used up, further instances count as unnamed.
    pub(super) fn intern_instance(&mut self, instance: Instance) -> u16 {
        if instance == Instance::default() || self.instances.len() == usize::from(u16::MAX) {
            return self.instance_numbers.get(&instance).copied().unwrap_or(0);
        }
        *self.instance_numbers.entry(instance).or_insert_with(|| {
            self.instances.push(instance);
            self.instances.len() as u16
        })
    }

    pub(super) fn add_file(&mut self, file: &str) {
        if self.files.last().is_none_or(|last| last != file) {
            self.files.push(file.to_owned());
        }
    }

    pub(super) fn push(&mut self, span: Span) -> Result<(), Flaw> {
        if span.trace == 0 || span.id == 0 {
            let fix = "export whole spans, and keep one format in each file";
            return Err(Flaw::new("a span has no trace id or no span id", fix));
        }
        if self.seen() == SPANS_MAX {
            let cause = format!("there are more than {SPANS_MAX} spans");
            return Err(Flaw::new(cause, "import a shorter period: a few minutes are enough"));
        }
        if span.start > START_MAX || span.duration > DURATION_MAX {
            self.untimed += 1;
        } else {
            self.list.push(span);
        }
        Ok(())
    }
}

/// The last word of `STATUS_CODE_OK` or `StatusCode.OK`, and the `2` of `2.0`.
pub(super) fn enum_value(text: &str) -> &str {
    text.trim_end_matches(".0").rsplit(['_', '.']).next().unwrap_or(text)
}

/// An id as a number: hexadecimal digits as they are, other text by its hash, and 0 for none.
pub(super) fn parse_id(text: &str) -> u128 {
    if text.is_empty() {
        return 0;
    }
    u128::from_str_radix(text, 16).unwrap_or_else(|_| hash(text))
}

/// The id of a span. One that is longer than 64 bits is folded.
pub(super) fn parse_span_id(text: &str) -> u64 {
    let id = parse_id(text);
    id as u64 ^ ((id >> 64) as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// FNV-1a with 128 bits.
pub(super) fn hash(text: &str) -> u128 {
    const BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = (1 << 88) + 0x13b;
    text.bytes().fold(BASIS, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(PRIME))
}
