"""The model of `floor.rs` in SimPy. Prints the CPU seconds and the mean latency of a request."""

import math
import random
import sys
import time
from collections.abc import Generator

import simpy

WORKERS = 8
Process = Generator[simpy.Event, None, None]


def run(requests: int) -> float:
    """Simulates requests at 1,000 a second, and returns their mean latency in seconds."""
    draw = random.Random(1)
    env = simpy.Environment()
    apis = [simpy.Resource(env, WORKERS) for _ in range(6)]
    stores = [simpy.Resource(env, WORKERS) for _ in range(3)]
    latencies: list[float] = []

    def take(median: float, sigma: float) -> simpy.Event:
        return env.timeout(draw.lognormvariate(math.log(median), sigma))

    def request() -> Process:
        start = env.now
        yield take(0.25e-3, 0.5)
        with draw.choice(apis).request() as api_worker:
            yield api_worker
            yield take(2e-3, 0.6)
            yield take(0.25e-3, 0.5)
            with draw.choice(stores).request() as store_worker:
                yield store_worker
                yield take(0.8e-3, 0.5)
            yield take(0.25e-3, 0.5)
        yield take(0.25e-3, 0.5)
        latencies.append(env.now - start)

    def clients() -> Process:
        for _ in range(requests):
            env.process(request())
            yield env.timeout(draw.expovariate(1000))

    env.process(clients())
    env.run()
    return sum(latencies) / requests


if __name__ == "__main__":
    count = int(sys.argv[1])
    began = time.process_time()
    latency = run(count)
    print((time.process_time() - began) / count, latency)
