"""The scenario `brownout` in SimPy, beside HMS: `python brownout.py HMS`.

Both take turns on five seeds. It prints the median of their CPU seconds, and the mean of their
utilities. This model has exact processor sharing, and no network, probes or timeouts.
"""

import heapq
import json
import math
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator

import simpy

from compare import children_seconds

DURATION, WARMUP, PERIOD, STARTUP = 6300.0, 900.0, 60.0, 120.0
SEEDS = range(1, 6)
Process = Generator[simpy.Event, None, None]


class Server:
    """A core that its requests share."""

    def __init__(self, env: simpy.Environment) -> None:
        self.env = env
        # The work that a request would have got if it had always been there.
        self.served = 0.0
        self.since = env.now
        self.busy = 0.0
        self.requests: list[tuple[float, int, simpy.Event]] = []
        self.version = 0

    def advance(self) -> None:
        if self.requests:
            self.served += (self.env.now - self.since) / len(self.requests)
            self.busy += self.env.now - self.since
        self.since = self.env.now

    def serve(self, work: float) -> simpy.Event:
        self.advance()
        done = self.env.event()
        heapq.heappush(self.requests, (self.served + work, self.version, done))
        self.plan()
        return done

    def plan(self) -> None:
        self.version += 1
        if self.requests:
            left = max(0.0, self.requests[0][0] - self.served) * len(self.requests)
            self.env.timeout(left, self.version).callbacks.append(self.finish)

    def finish(self, timer: simpy.Event) -> None:
        if timer.value == self.version:
            self.advance()
            heapq.heappop(self.requests)[2].succeed()
            self.plan()


class Site:
    """The servers, their load, and the reactive rule."""

    def __init__(self, seed: int) -> None:
        self.draw = random.Random(seed)
        self.env = simpy.Environment()
        self.web = Server(self.env)
        self.servers = [Server(self.env) for _ in range(3)]
        self.wanted, self.dimmer, self.turn, self.begun = 3, 1.0, 0, 0
        self.latencies: list[float] = []
        self.utilities: list[float] = []

    def work(self, mean: float) -> float:
        while (seconds := self.draw.gauss(mean, mean)) < 0:
            pass
        return seconds

    def request(self) -> Process:
        began = self.env.now
        self.begun += 1
        yield self.web.serve(self.work(0.001))
        if self.draw.random() < self.dimmer:
            self.turn += 1
            yield self.servers[self.turn % len(self.servers)].serve(self.work(0.030))
        self.latencies.append(self.env.now - began)

    def load(self) -> Process:
        while True:
            yield self.env.timeout(self.draw.expovariate(70))
            if 70 * self.draw.random() < 40 - 30 * math.cos(2 * math.pi * self.env.now / DURATION):
                self.env.process(self.request())

    def start_server(self) -> Process:
        yield self.env.timeout(STARTUP)
        self.servers.append(Server(self.env))

    def control(self) -> Process:
        while True:
            yield self.env.timeout(PERIOD)
            rate, is_late = self.begun / PERIOD, statistics.fmean(self.latencies) > 0.75
            self.begun, self.latencies = 0, []
            idle = 0.0
            for server in self.servers:
                server.advance()
                idle, server.busy = idle + 1 - server.busy / PERIOD, 0.0

            bonus = 10 * (3 - self.wanted) if self.dimmer == 1 else 0
            earned = rate * (1 + 0.5 * self.dimmer) + bonus
            if self.env.now > WARMUP:
                self.utilities.append(1.5 * min(0, rate - 67.4) if is_late else earned)

            is_settled = self.wanted == len(self.servers)
            if is_late and is_settled and self.wanted < 3:
                self.wanted += 1
                self.env.process(self.start_server())
            elif is_late:
                self.dimmer = max(0.0, self.dimmer - 0.25)
            elif idle > 1 and self.dimmer < 1:
                self.dimmer += 0.25
            elif idle > 1 and is_settled:
                self.wanted -= 1
                self.servers.pop()


def in_simpy(seed: int) -> tuple[float, float]:
    """The CPU seconds and the utility of a run."""
    began = time.process_time()
    site = Site(seed)
    site.env.process(site.load())
    site.env.process(site.control())
    site.env.run(until=DURATION + 1e-6)
    return time.process_time() - began, statistics.fmean(site.utilities)


def in_hms(command: str, seed: int) -> tuple[float, float]:
    """The same for the whole command, which also writes its results."""
    began = children_seconds()
    with tempfile.TemporaryDirectory() as folder:
        line = [command, "run", "brownout", "--seed", str(seed), "--json", "--out", f"{folder}/run"]
        printed = subprocess.run([*line, "--quiet"], check=True, stdout=subprocess.PIPE).stdout
    return children_seconds() - began, json.loads(printed)["figures"]["script.utility"]


def main(command: str) -> None:
    rounds = [(in_hms(command, seed), in_simpy(seed)) for seed in SEEDS]
    for name, runs in zip(["HMS", "SimPy"], zip(*rounds, strict=True), strict=True):
        seconds, utilities = zip(*runs, strict=True)
        utility = f"{statistics.fmean(utilities):.1f} ± {statistics.stdev(utilities):.1f}"
        print(f"{name:<6}{statistics.median(seconds):6.2f} s  utility {utility}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
