//! How many requests a replica serves at once, where the settings of its server state that.
//!
//! A size that depends on something unseen, such as a configuration file in the image, is not
//! guessed. The processes of an asynchronous server are no pool: each serves many requests.
//!
//! | server | `workers` | `queue` |
//! |---|---|---|
//! | Spring Boot's Tomcat | `server.tomcat.threads.max` | `max-connections` − threads + `accept-count` |
//! | gunicorn, also by `GUNICORN_CMD_ARGS` | `--workers` or `WEB_CONCURRENCY`, times `--threads` | `--backlog`; with threads, also the rest of `--worker-connections` |
//! | uWSGI, also by `UWSGI_…` | `--processes` times `--threads` | `--listen` |
//! | Puma | `--workers` or `WEB_CONCURRENCY`, times `--threads`, `RAILS_MAX_THREADS` or `PUMA_MAX_THREADS` | assumed |
//! | PHP-FPM | a variable that ends in `PM_MAX_CHILDREN` | assumed |
//!
//! Asynchronous workers, virtual threads, and a pool that is too small for the traces are listed as
//! ignored.
//!
//! Spring's `spring.datasource.hikari.maximum-pool-size` gives the size of a pool of connections.

mod container;
mod spring;
#[cfg(test)]
mod tests;

pub(super) use self::container::read as read_container;
pub(super) use self::spring::{read as read_spring, recognize};
use crate::note::{Note, NoteKind};
use crate::source::Place;

/// The largest size that is believed. More stands for "no limit".
const SIZE_MAX: u32 = 100_000;

/// The workers of each replica of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pool {
    /// Names that the service may have; the likeliest first.
    pub names: Vec<String>,
    /// The server, such as `gunicorn`.
    pub server: &'static str,
    /// Requests that it serves at once.
    pub workers: u32,
    /// The processes that share these workers.
    pub processes: u32,
    /// Requests that may wait, if the server's settings bound them.
    pub queue: Option<u32>,
    /// The line that states the workers.
    pub place: Place,
}

/// The size of HikariCP's pool of connections in each replica of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HikariPool {
    /// Names that the service may have; the likeliest first.
    pub names: Vec<String>,
    /// The most connections that it opens.
    pub connections: u32,
    /// The line that states them.
    pub place: Place,
}

/// A value as it is written. It may be a secret, and is never shown.
#[derive(Clone, Debug)]
struct Stated {
    text: String,
    place: Place,
}

/// Why settings of a pool give no size.
#[derive(Debug)]
struct Unknown {
    reason: &'static str,
    place: Place,
}

/// A pool without its names yet; `None` if nothing states one.
type Found = Result<Option<Pool>, Unknown>;

impl Stated {
    fn unknown(&self, reason: &'static str) -> Unknown {
        Unknown { reason, place: self.place.clone() }
    }

    fn pool(
        &self,
        server: &'static str,
        processes: u32,
        threads: u32,
        queue: Option<u32>,
    ) -> Found {
        let workers = processes.saturating_mul(threads);
        if !(1..=SIZE_MAX).contains(&workers) {
            return Err(self.unknown("it sets no limit"));
        }
        let queue = queue.map(|queue| queue.min(SIZE_MAX));
        Ok(Some(Pool {
            names: Vec::new(),
            server,
            workers,
            processes,
            queue,
            place: self.place.clone(),
        }))
    }
}

fn count(stated: Option<&Stated>, default: u32) -> Result<u32, Unknown> {
    let Some(stated) = stated else { return Ok(default) };
    stated.text.trim().parse().map_err(|_| stated.unknown("this is no whole number"))
}

fn record(found: Found, names: Vec<String>, notes: &mut Vec<Note>) -> Option<Pool> {
    match found {
        Ok(pool) => pool.map(|pool| Pool { names, ..pool }),
        Err(Unknown { reason, place }) => {
            let text = format!("the size of a pool of workers, since {reason}");
            notes.push(Note::new(NoteKind::Ignored, text, Some(place)));
            None
        }
    }
}
