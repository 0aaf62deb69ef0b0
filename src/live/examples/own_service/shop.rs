//! A shop asks for prices. The shop is killed, and later the prices are out of reach.

use hms_live::{Answer, Limits, LiveError, Program, Request, RunSpec, Service};
use hms_machine::{BreakerState, Record};
use hms_trial::TraceKind;

const SCENARIO: &str = r#"
version = 1
run = { duration = "10s" }
cluster = { nodes = 3 }
service = [
  { name = "shop", replicas = 1, startup = "0s", call = [{ service = "prices", timeout = "200ms" }] },
  { name = "prices", replicas = 2, startup = "0s", work = "0.1ms" },
]
load = [{ service = "shop", arrivals = "60/s" }]
fault = [
  { kind = "agent_crash", at = "3s", target = { service = "shop" } },
  { kind = "outage", at = "5s", target = { service = "prices" } },
]
"#;

const STACK: &str = "breaker = { window_calls = 20, minimum_calls = 10 }";

struct Shop;

impl Service for Shop {
    fn handle(&self, request: Request) -> Answer<'_> {
        Box::pin(async move {
            if request.is_probe() {
                return Ok(Vec::new());
            }
            // The node chooses the replica, retries, and keeps the breakers.
            let price = request.call("prices", b"tea".to_vec()).await;
            Ok(price.unwrap_or_else(|_| b"price on request".to_vec()))
        })
    }
}

/// Other services do the work that the scenario states.
pub(crate) fn services(name: &str) -> Option<Box<dyn Service>> {
    if name == "shop" { Some(Box::new(Shop)) } else { None }
}

pub(crate) fn run() -> Result<(), LiveError> {
    let spec = RunSpec {
        scenario: SCENARIO.to_owned(),
        stack: STACK.to_owned(),
        seed: 1,
        ..RunSpec::default()
    };
    let run = hms_live::run(&spec, &Program::current()?, &Limits::default(), &mut |_| true)?;

    let mut recovered = false;
    let mut opened = false;
    for row in &run.outcome.recorder.trace {
        let TraceKind::Stack { node, record, .. } = row.kind else { continue };
        match record {
            Record::RecoveryVerified { .. } => recovered = true,
            Record::Breaker { state: BreakerState::Open, .. } => opened = true,
            _ => continue,
        }
        println!("{:6.3} s  {node}  {record:?}", row.at.as_secs_f64());
    }
    let last = run
        .outcome
        .recorder
        .series
        .iter()
        .rev()
        .take(3)
        .map(|row| row.requests.succeeded)
        .sum::<u64>();
    println!("{last} requests succeeded in the last three seconds, without prices");
    assert!(recovered && opened && last > 0);
    Ok(())
}
