//! The spans in which a client opens a connection, or takes one from its pool. They are no calls.
//!
//! | library | span |
//! |---|---|
//! | node-postgres | `pg-pool.connect`, and `pg.connect` for a new connection |
//! | generic-pool | `generic-pool.acquire`, formerly `generic-pool.aquire` |
//! | SQLAlchemy | `connect` |
//! | JDBC | `HikariDataSource.getConnection`, or the name of another data source |
//! | pgx | `pool.acquire`, and `connect` for a new connection |
//! | Go's `database/sql` | only `sql.connector.connect`, for a new connection |

use super::effect::Effect;
use super::exchange::{Exchange, System};
use super::runtime::Runtime;
use crate::label::is_among;

/// The library whose size Spring's properties state.
pub(crate) const HIKARI: &str = "HikariCP";

/// The size of a library's pool if the application sets none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DefaultSize {
    pub(crate) library: &'static str,
    pub(crate) connections: u32,
}

/// Whether a span that serves no request only gets a connection to a store.
pub(super) fn gets_connection(name: &str, exchange: &Exchange, peer: &str) -> bool {
    let verb = name.rsplit(['.', '-']).next().unwrap_or(name);
    if !is_among(verb, "connect acquire aquire getconnection") {
        return false;
    }

    // A remote procedure, a lock or a stored procedure may have such a name too.
    let is_request = exchange.method.is_some()
        || exchange.system > Some(System::TcpStore)
        || exchange.statement == Some(Effect::Writes)
        || name.contains([' ', '/']);
    let is_of_driver = names_pool(name) || is_among(name, "pg.connect sql.connector.connect");
    !is_request && (is_of_driver || exchange.is_of_store(peer))
}

fn names_pool(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("pool") || name.contains("datasource")
}

/// Whether a span that gets a connection asks a pool for it, and so may have to wait for one.
pub(crate) fn asks_pool(name: &str, runtime: Option<Runtime>) -> bool {
    names_pool(name) || (name == "connect" && runtime != Some(Runtime::Tasks))
}

/// The default of the library that names a span so. That of pgx depends on the machine.
pub(crate) fn default_size(name: &str, runtime: Option<Runtime>) -> Option<DefaultSize> {
    let (library, connections) = match name {
        "pg-pool.connect" => ("node-postgres", 10),
        "HikariDataSource.getConnection" => (HIKARI, 10),
        // It keeps 5, and opens 10 more under load.
        "connect" if runtime == Some(Runtime::SmallPool) => ("SQLAlchemy", 15),
        _ => return None,
    };
    Some(DefaultSize { library, connections })
}
