"""The three systems of scale.py. Each function writes a scenario and its baseline."""

from __future__ import annotations

import random
import re
import subprocess
from pathlib import Path

REPLICAS = 3
BOTTLENECK, UTILIZATION = "compose-review-service", 0.65
#: The services in each tier of the generated system, and the mean number of calls that each makes.
TIERS = [(4, 2.0), (26, 1.5), (70, 1.0), (100, 0.0)]
#: The requests of users a second, for each service of a generated system.
RATE_PER_SERVICE = 25.0


def media(hms: str, traces: Path, sampling: float, file: Path) -> None:
    """The import of the traces, with three replicas of each service."""
    command = [hms, "import", str(traces), "--sampling", str(sampling), "--out", str(file)]
    subprocess.run(command, check=True, capture_output=True)
    file.write_text(re.sub(r"(?m)^replicas = 1\b.*", f"replicas = {REPLICAS}", file.read_text()))


def bottleneck(hms: str, traces: Path, sampling: float, file: Path) -> None:
    """The same at a fixed load, with just enough workers in the service that gets most calls."""
    media(hms, traces, sampling, file)
    before, name, rest = file.read_text().partition(f'\nname = "{BOTTLENECK}"')
    line = re.search(r"workers = \[(\d+), .* to (\d+) % busy", rest)
    assert line, "the import states how busy the fewest workers are"
    busy = int(line[1]) * int(line[2]) / 100
    rest = rest.replace(line[0], f"workers = {round(busy / REPLICAS / UTILIZATION)}", 1)
    rest = rest.replace("replicas = 1,", f"replicas = {REPLICAS},", 1)
    file.write_text(re.sub(r"(?m)^peak = .*\n", "", before) + name + rest)


def generated(services: int, file: Path) -> None:
    """So many services in four tiers. Their workers are 10 to 50 % busy."""
    draw = random.Random(1)
    sizes = [max(1, size * services // sum(size for size, _ in TIERS)) for size, _ in TIERS[:-1]]
    sizes.append(services - sum(sizes))
    tiers = [[f"t{tier}-{at}" for at in range(size)] for tier, size in enumerate(sizes)]
    rates = {name: RATE_PER_SERVICE * services / len(tiers[0]) for name in tiers[0]}
    calls: dict[str, dict[str, float]] = {name: {} for name in tiers[-1]}
    for callers, callees, (_, count) in zip(tiers, tiers[1:], TIERS, strict=False):
        for at, caller in enumerate(callers):
            # Every service has a caller, and a few have many.
            own = sorted({*callees[at :: len(callers)], draw.choice(callees[:5])})
            calls[caller] = dict.fromkeys(own, round(min(1, count / len(own)), 3))
            for callee, chance in calls[caller].items():
                rates[callee] = rates.get(callee, 0) + chance * rates[caller]
    lines = [
        f'version = 1\nname = "{file.stem}"\nstack = "{file.stem}.stack.toml"',
        'run = { duration = "63s", warmup = "3s", running = true }',
        "cluster = { zones = 3, nodes = 30 }\n[episodes]",
    ]
    for name in tiers[0]:
        lines += [f'[[load]]\nname = "users-{name}"\nservice = "{name}"\ngateways = 2']
        lines += [f'arrivals = "{rates[name]}/s"\ntimeout = "10s"\ndeadline = "10s"']
    milliseconds: dict[str, float] = {}
    for name in (name for tier in reversed(tiers) for name in tier):
        wait = draw.randint(2, 10)
        in_calls = sum(chance * milliseconds[callee] for callee, chance in calls[name].items())
        milliseconds[name] = 1.13 * wait + 0.5 + in_calls
        busy = rates[name] * milliseconds[name] / 1e3 / REPLICAS
        lines += [
            f'[[service]]\nname = "{name}"\nreplicas = {REPLICAS}\nwork = "50us"',
            f"workers = [{max(4, round(busy / 0.5))}, {max(16, round(busy / 0.1))}]",
            'queue = [32, 1000]\nstartup = ["2s", "20s"]',
            f'wait = {{ kind = "lognormal", median = "{wait}ms", sigma = 0.5 }}',
        ]
        for callee, chance in calls[name].items():
            lines += [f'[[service.call]]\nservice = "{callee}"\nchance = {chance}\ntimeout = "10s"']
    file.write_text("\n".join(lines) + "\n")
    file.with_suffix(".stack.toml").write_text('version = 1\nextends = "istio"\n')
