//! How the servers of a language usually share out their requests.

use crate::label::is_among;

/// A family of languages. It is a hint: an application can add a pool, or do without one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Runtime {
    /// Each request gets a task of its own, as in Go's `net/http`.
    Tasks,
    /// A pool has many threads, such as Tomcat's 200.
    LargePool,
    /// A pool has a few processes or threads, as in gunicorn, Puma and PHP-FPM.
    SmallPool,
}

impl Runtime {
    /// From `telemetry.sdk.language`, or a `jaeger.version` such as `Go-2.30.0`. C++ says nothing,
    /// since it is also the language of the proxies in front of an application.
    pub(super) fn of_language(text: &str) -> Option<Runtime> {
        let families = [
            ("go node nodejs erlang rust", Runtime::Tasks),
            ("java dotnet csharp", Runtime::LargePool),
            ("python ruby php", Runtime::SmallPool),
        ];
        let language = text.split('-').next()?;
        let family = families.into_iter().find(|(names, _)| is_among(language, names));
        family.map(|(_, runtime)| runtime)
    }
}
