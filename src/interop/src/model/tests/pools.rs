//! Pools of connections.

use hms_machine::{Distribution, Purpose, Seed, Streams};

use super::*;

/// A service with three processes, whose requests each take a connection and make two queries on it.
#[derive(Clone, Copy)]
pub(crate) struct Pooled {
    /// The name and the kind of the span that takes a connection, and its `db.system`.
    pub(crate) span: &'static str,
    pub(crate) language: &'static str,
    pub(crate) size: usize,
    /// The mean number of connections that a process uses.
    pub(crate) busy: f64,
    /// The time of a request after its queries, and the step of the clock; µs.
    pub(crate) afterwards: u64,
    pub(crate) tick: u64,
}

pub(crate) const NODE: Pooled = Pooled {
    span: "pg-pool.connect,client,postgresql",
    language: "nodejs",
    size: 2,
    busy: 0.8,
    afterwards: 500,
    tick: 1,
};

impl Pooled {
    pub(crate) fn model(self) -> Model {
        let Pooled { span, language, size, busy, afterwards, tick } = self;
        let mut draw = Streams::new(Seed(1)).draw(Purpose::named("test"), 0, 0);
        let queries = Distribution::lognormal(25_000.0, 0.2).unwrap();
        let gaps = Distribution::exponential(2.0 * queries.mean() / (3.0 * busy)).unwrap();
        let mut csv = "trace_id,span_id,parent_id,name,kind,db.system,start_us,duration_us,\
                       service,service.instance.id,telemetry.sdk.language\n"
            .to_owned();
        let mut free_at = vec![vec![0; size]; 3];
        let mut now = 0;
        for trace in 1..=1_500 {
            now += gaps.sample(&mut draw) as u64;
            let process = trace % 3;
            let connection = free_at[process].iter_mut().min().unwrap();
            let taken = now.max(*connection) + 100;
            let between = taken + queries.sample(&mut draw) as u64;
            *connection = between + queries.sample(&mut draw) as u64;

            for (row, start, end) in [
                ("1,,GET /item,server,", now, *connection + afterwards),
                (&format!("2,1,{span}"), now, taken),
                ("3,1,SELECT,client,postgresql", taken, between),
                ("4,1,SELECT,client,postgresql", between, *connection),
            ] {
                let times = format!("{},{}", start / tick * tick, end - start);
                csv += &format!("{trace},{row},{times},api,api-{process},{language}\n");
            }
        }
        measure(read(&csv)).unwrap()
    }

    fn pools(self) -> Vec<ConnectionPool> {
        self.model().services.swap_remove(0).connection_pools
    }
}

#[test]
fn getting_a_connection_is_no_call() {
    for span in [
        "pg-pool.connect,client,postgresql",
        "pg.connect,client,postgresql",
        "connect,client,postgresql",
        "pool.acquire,client,postgresql",
        "sql.connector.connect,client,postgresql",
    ] {
        let rows = ["1,,web,page,server,", &format!("2,1,web,{span}")];
        let model = measure(table("kind,db.system", rows)).unwrap();
        assert_eq!(outline(&model), ["web page 5:"], "{span}");
    }
}

#[test]
fn a_request_with_the_name_of_such_a_span_is_a_call() {
    for call in ["chat.Room/Connect,chat,grpc", "pool.acquire,chat,grpc", "lock.acquire,chat,"] {
        let rows = ["1,,web,page,,", &format!("2,1,web,{call}")];
        let model = measure(table("peer.service,rpc.system", rows)).unwrap();
        assert_eq!(service_names(&model), "chat web", "{call}");
    }
}

#[test]
fn waits_show_the_size_of_a_pool_with_any_library_and_clock() {
    for (span, language) in [
        (NODE.span, "nodejs"),
        ("generic-pool.aquire,internal,", "nodejs"),
        ("connect,client,postgresql", "python"),
        ("HikariDataSource.getConnection,internal,", "java"),
        ("pool.acquire,client,postgresql", "go"),
    ] {
        for (size, busy, tick) in [(1, 0.4, 1), (2, 0.8, 1_000), (8, 6.0, 1_000)] {
            let pool = Pooled { span, language, size, busy, tick, ..NODE }.pools()[0];
            assert_eq!((pool.most_in_use as usize, pool.was_exhausted), (size, true), "{span}");
        }
    }
}

#[test]
fn without_waits_the_connections_in_use_are_only_a_lower_bound() {
    let pool = Pooled { size: 50, ..NODE }.pools()[0];
    assert!((3..10).contains(&pool.most_in_use) && !pool.was_exhausted, "{pool:?}");
}

#[test]
fn opening_a_connection_shows_no_pool() {
    for span in ["sql.connector.connect,client,postgresql", "connect,client,postgresql"] {
        assert_eq!(Pooled { span, language: "go", ..NODE }.pools(), []);
    }
}

#[test]
fn a_request_that_takes_its_own_connection_again_does_not_hide_the_waits() {
    // Two connections. In every other pair of requests, a third one has to wait.
    let mut csv =
        "trace_id,span_id,parent_id,service,name,db.system,start_us,duration_us\n".to_owned();
    for round in 0..40 {
        for request in 0..2 + round % 2 {
            let trace = 1 + 3 * round + request;
            let start = 100_000 * round + 3_000 * request;
            let (wait, queries) = if request == 2 { (40_000, 1) } else { (20, 4) };
            csv += &format!("{trace},1,,api,page,,{start},60000\n");
            for query in 0..queries {
                let asked = start + 10_320 * query;
                let [asked, taken] = [asked, asked + wait].map(|time| time / 1_000 * 1_000);
                csv +=
                    &format!("{trace},a{query},1,api,pg-pool.connect,postgresql,{asked},{wait}\n");
                csv += &format!("{trace},b{query},1,api,SELECT,postgresql,{taken},10300\n");
            }
        }
    }
    let pool = measure(read(&csv)).unwrap().services[0].connection_pools[0];
    assert_eq!((pool.most_in_use, pool.was_exhausted), (2, true));
}
