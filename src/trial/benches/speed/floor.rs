//! The floor: the queues, workers and lognormal times of the two tiers on a binary heap, and nothing
//! else. `floor.py` is the same model in SimPy.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};
use rand_distr::{Exp, LogNormal};

const API_REPLICAS: usize = 6;
const STORE_REPLICAS: usize = 3;
const WORKERS: u32 = 8;

/// Where a request is. A replica of the API keeps its worker until the store has responded.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Sent,
    AtApi,
    ApiWorked,
    AtStore,
    StoreWorked,
    BackAtApi,
    Done,
}

/// Simulates `requests` requests at 1,000 a second, and returns their mean latency in seconds.
pub(crate) fn run(requests: u32) -> f64 {
    let mut random = Xoshiro256PlusPlus::seed_from_u64(1);
    let time = |median: f64, sigma| LogNormal::new(median.ln(), sigma).expect("sigma is positive");
    let network = time(0.25e6, 0.5);
    let api_work = time(2e6, 0.6);
    let store_work = time(0.8e6, 0.5);
    let gap = Exp::new(1e-6).expect("the rate is positive");
    let mut replicas = vec![(WORKERS, VecDeque::new()); API_REPLICAS + STORE_REPLICAS];
    let mut heap = BinaryHeap::from([Reverse((0_u64, Step::Sent, (0_u64, 0_usize, 0_usize)))]);
    let mut sent = 1;
    let mut latency = 0;
    while let Some(Reverse((now, step, request @ (start, api, store)))) = heap.pop() {
        let mut after =
            |delay: f64, step, request| heap.push(Reverse((now + delay as u64, step, request)));
        let (replica, work, worked) = match step {
            Step::AtApi | Step::BackAtApi => (api, api_work, Step::ApiWorked),
            _ => (store, store_work, Step::StoreWorked),
        };
        let (idle, queue) = &mut replicas[replica];
        match step {
            Step::Sent => {
                let api = random.random_range(0..API_REPLICAS);
                let store = API_REPLICAS + random.random_range(0..STORE_REPLICAS);
                after(random.sample(network), Step::AtApi, (now, api, store));
                if sent < requests {
                    sent += 1;
                    after(random.sample(gap), Step::Sent, request);
                }
            }
            Step::AtApi | Step::AtStore if *idle == 0 => queue.push_back(request),
            Step::AtApi | Step::AtStore => {
                *idle -= 1;
                after(random.sample(work), worked, request);
            }
            Step::ApiWorked => after(random.sample(network), Step::AtStore, request),
            Step::StoreWorked | Step::BackAtApi => {
                let next = if step == Step::BackAtApi { Step::Done } else { Step::BackAtApi };
                after(random.sample(network), next, request);
                match queue.pop_front() {
                    Some(waiting) => after(random.sample(work), worked, waiting),
                    None => *idle += 1,
                }
            }
            Step::Done => latency += now - start,
        }
    }
    latency as f64 / f64::from(requests) / 1e9
}
