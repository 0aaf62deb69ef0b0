//! The latencies and the call graph of a scenario with ample workers, and changes of its waits.

use hms_machine::{Distribution, Draw, Interpolation, Purpose, Seed, Streams, Weighted};

use super::Queue;
use crate::model::{Bursts, CallMode, Load, Operation, Scenario, Service};

/// Latencies are added up and compared as so many samples: no formula gives the slowest of
/// parallel calls.
const SAMPLES: usize = 250;
/// Further repetitions of a call change the shape of its latency but little.
const REPETITIONS_MAX: u32 = 32;
const PAIRING: Purpose = Purpose::named("family/pairing");

/// The steps of a shifted distribution, as their number and the chance of each; finer in the tail.
const STEPS: [(usize, f64); 4] = [(49, 0.02), (8, 0.002), (6, 0.0005), (10, 0.0001)];

/// The positions of the services, callees before their callers.
pub(crate) fn callees_first(services: &[Service]) -> Vec<usize> {
    let mut callers = vec![0_usize; services.len()];
    services.iter().flat_map(Service::calls).for_each(|call| callers[call.service.index()] += 1);
    let mut order: Vec<usize> = (0..services.len()).filter(|index| callers[*index] == 0).collect();
    let mut next = 0;
    while let Some(&caller) = order.get(next) {
        for callee in services[caller].calls().map(|call| call.service.index()) {
            callers[callee] -= 1;
            if callers[callee] == 0 {
                order.push(callee);
            }
        }
        next += 1;
    }
    order.reverse();
    order
}

/// The share of each operation in the requests to its service; all 0 if no load reaches that.
pub(crate) fn operation_shares(scenario: &Scenario) -> Vec<Vec<f64>> {
    let mut shares = scenario.request_rates();
    for own in &mut shares {
        let total = own.iter().sum::<f64>().max(f64::MIN_POSITIVE);
        own.iter_mut().for_each(|share| *share /= total);
    }
    shares
}

/// Requests per second at each operation. `closed` gives the rate of a load that states none.
pub(crate) fn operation_rates(scenario: &Scenario, closed: impl Fn(&Load) -> f64) -> Vec<Vec<f64>> {
    let Scenario { services, loads, run, .. } = scenario;
    let mut rates: Vec<_> =
        services.iter().map(|service| vec![0.0; service.operations.len()]).collect();
    for load in loads {
        let open = load.arrivals.expected(run.duration) / run.duration.as_secs_f64();
        let rate = if open > 0.0 { open } else { closed(load) };
        for part in &load.mix {
            rates[load.service.index()][part.operation] += rate * part.share;
        }
    }
    for caller in callees_first(services).into_iter().rev() {
        for (index, operation) in services[caller].operations.iter().enumerate() {
            for call in &operation.calls {
                let rate = rates[caller][index] * f64::from(call.count) * call.chance.get();
                rates[call.service.index()][call.operation] += rate;
            }
        }
    }
    rates
}

/// The services that a request waits for, each with the mean number of times.
pub(crate) fn callees(service: &Service, shares: &[f64]) -> Vec<(usize, f64)> {
    let mut found = Vec::new();
    for (operation, share) in service.operations.iter().zip(shares) {
        for call in operation.calls.iter().filter(|call| call.mode != CallMode::Async) {
            let in_a_row = if call.stage.is_some() { 1 } else { call.count };
            found.push((call.service.index(), share * f64::from(in_a_row) * call.chance.get()));
        }
    }
    found
}

/// A replica of each service that has `traced` and gets requests.
pub(crate) fn calm_queues(services: &[Service], shares: &[Vec<f64>]) -> Vec<Option<Queue>> {
    if services.iter().all(|service| service.traced.is_none()) {
        return vec![None; services.len()];
    }

    let without_times = |(service, shares): (&Service, &Vec<f64>)| {
        let replicas = service.traced.map_or(1.0, |traced| f64::from(traced.replicas));
        Queue {
            rate: service.traced.map_or(0.0, |traced| traced.rate / replicas),
            latency: 0.0,
            wait: wait_in_bursts(service),
            // A balancer that takes turns gives a replica every n-th of the random arrivals.
            gap_spread: 1.0 / replicas,
            latency_spread: 0.0,
            limited_work: limited_work(service, shares),
            is_traced: service.traced.is_none_or(|traced| traced.includes_queue),
        }
    };
    let queues: Vec<Queue> = services.iter().zip(shares).map(without_times).collect();
    let latencies = all_latency_samples(services, |index| queues[index].throttling());

    let with_times = |(index, mut queue): (usize, Queue)| {
        let mut square = 0.0;
        for (position, operation) in services[index].operations.iter().enumerate() {
            let share = shares[index][position];
            for time in &latencies[index][position] {
                queue.latency += share * time / SAMPLES as f64;
                square += share * time * time / SAMPLES as f64;
            }
            queue.wait += share * mean_wait(operation) / 1e9;
        }
        queue.latency_spread = square / (queue.latency * queue.latency) - 1.0;

        let is_known = queue.latency_spread.is_finite() && queue.wait.is_finite();
        (queue.rate > 0.0 && is_known).then_some(queue)
    };
    queues.into_iter().enumerate().map(with_times).collect()
}

/// The mean latency of each operation of each service, in s, if no CPU limit holds it up.
pub(super) fn mean_latencies(services: &[Service]) -> Vec<Vec<f64>> {
    let mean = |times: &Vec<f64>| times.iter().sum::<f64>() / SAMPLES as f64;
    let latencies = all_latency_samples(services, |_| 0.0);
    latencies.iter().map(|operations| operations.iter().map(mean).collect()).collect()
}

/// Latencies of each operation of each service, in s. `throttling` is that of a service's position.
fn all_latency_samples(
    services: &[Service],
    throttling: impl Fn(usize) -> f64,
) -> Vec<Vec<Vec<f64>>> {
    let mut latencies = vec![Vec::new(); services.len()];
    for index in callees_first(services) {
        let mut draw = Streams::new(Seed(0)).draw(PAIRING, index as u64, 0);
        let held_up = wait_in_bursts(&services[index]) + throttling(index);
        for operation in &services[index].operations {
            let mut times = latency_samples(operation, &latencies, &mut draw);
            times.iter_mut().for_each(|time| *time += held_up);
            latencies[index].push(times);
        }
    }
    latencies
}

/// In s.
fn wait_in_bursts(service: &Service) -> f64 {
    service.bursts.as_ref().map_or(0.0, Bursts::mean_wait) / 1e9
}

fn limited_work(service: &Service, shares: &[f64]) -> [f64; 2] {
    let Some(cores) = service.traced_cpu_limit() else { return [0.0; 2] };
    let unit = 1e9 * cores;
    let mut moments = [0.0; 2];
    for (Operation { work, .. }, share) in service.operations.iter().zip(shares) {
        let mean = work.mean() / unit;
        moments[0] += share * mean;
        moments[1] += share * (mean * mean + work.variance().unwrap_or(0.0) / (unit * unit));
    }
    moments
}

/// Work, wait and calls of an operation, in s. `known` has the latencies of its callees.
fn latency_samples(operation: &Operation, known: &[Vec<Vec<f64>>], draw: &mut Draw) -> Vec<f64> {
    let mut total = vec![0.0; SAMPLES];
    for own in operation.wait.iter().chain([&operation.work]) {
        for (index, time) in total.iter_mut().enumerate() {
            *time += own.quantile((index as f64 + 0.5) / SAMPLES as f64).max(0.0) / 1e9;
        }
        draw.shuffle(&mut total);
    }
    for stage in operation.stages() {
        let mut taken = vec![0.0_f64; SAMPLES];
        for call in stage.iter().filter(|call| call.mode != CallMode::Async) {
            let mut callee = known[call.service.index()][call.operation].clone();
            let making = (call.chance.get() * SAMPLES as f64).round() as usize;
            let repetitions = call.count.min(REPETITIONS_MAX);
            let weight = f64::from(call.count) / f64::from(repetitions);
            for _ in 0..repetitions {
                draw.shuffle(&mut callee);
                for (time, one) in taken.iter_mut().zip(&callee).take(making) {
                    *time =
                        if call.stage.is_some() { time.max(*one) } else { *time + weight * one };
                }
            }
            draw.shuffle(&mut taken);
        }
        total.iter_mut().zip(taken).for_each(|(time, stage)| *time += stage);
    }
    total
}

/// In ns.
pub(crate) fn mean_wait(operation: &Operation) -> f64 {
    operation.wait.as_ref().map_or(0.0, Distribution::mean)
}

/// Makes every wait of an operation shorter by so many ns of added work; longer if they are
/// negative.
pub(crate) fn take_out_work(operation: &mut Operation, added: f64) {
    if added == 0.0 {
        return;
    }
    let wait = operation.wait.take().unwrap_or(Distribution::ZERO);
    let mut below = 0.0;
    let step = |weight: f64| {
        below += weight;
        let item = (wait.quantile(below - weight / 2.0) - added).clamp(0.0, f64::MAX);
        Weighted { weight, item }
    };
    let weights = STEPS.into_iter().flat_map(|(count, weight)| std::iter::repeat_n(weight, count));
    let steps = weights.map(step).collect();
    operation.wait = Distribution::weighted_empirical(steps, Interpolation::Steps).ok();
}

/// Makes the waits of a service shorter by so many s on average. Long ones give most, because
/// queueing adds most to the tail.
pub(super) fn take_out_queueing(service: &mut Service, calm: &Queue, queueing: f64) {
    // `scaled` refuses a factor of 0 or less, and then nothing is left.
    let mut from_waits = queueing * 1e9;
    if let Some(bursts) = &mut service.bursts {
        let share = queueing / calm.wait;
        from_waits -= share * bursts.mean_wait();
        bursts.wait = bursts.wait.scaled(1.0 - share).unwrap_or(Distribution::ZERO);
    }
    for operation in &mut service.operations {
        let shorten = |wait: Distribution| wait.scaled(1.0 - from_waits / wait.mean()).ok();
        operation.wait = operation.wait.take().and_then(shorten);
    }
}
