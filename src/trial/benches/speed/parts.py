"""Where the time of the speed benchmark goes: `python parts.py BENCHMARK [CASE ...]`.

BENCHMARK is the program that `cargo bench -p hms-trial --bench speed --no-run` names. Each case is
sampled with Linux `perf`. Inlined code counts for the function that it is in.
"""

import re
import subprocess
import sys
import tempfile
from collections import Counter

CASES = ["quickstart", "lan-3-zones", "boutique"]
# The first pattern that a function's name matches decides.
PARTS = {
    "event queue and timers": r"hms_sim::kernel",
    "random draws": r"::random::|::distributions::|libm::",
    "CPU scheduling": r"cluster::cpu|on_cpu_timer|rearm_cpu|run_stack_task|feed_through_cpu",
    "heartbeats": r"heartbeat|::detector::|::links::|::watch::|::peers::|handle_timestamp",
    "call policies": r"hms_stack::(node::(serving|call|requests)|balancing|breaker|overload)",
    "checks and supervision": r"hms_stack::",
    "network": r"::network::|world::messages|send_stack_message",
    "records and objectives": r"world::(record|harm|request_log|reasons|blame)|hdrhist|hms_trial",
    "disks and replication": r"disk|storage|replica",
    "calls and servers": r"hms_sim::|slotmap",
    "allocation": r"malloc|free|realloc",
    "other": r"",
}


def sample(benchmark: str, case: str) -> Counter[str]:
    """The samples of each function."""
    with tempfile.TemporaryDirectory() as folder:
        data = f"{folder}/perf.data"
        record = ["perf", "record", "--quiet", "--output", data, benchmark, "profile", case]
        subprocess.run(record, check=True)
        script = ["perf", "script", "--input", data, "--fields", "ip,sym"]
        lines = subprocess.run(script, check=True, stdout=subprocess.PIPE, text=True).stdout
    return Counter(line.split(maxsplit=1)[-1] for line in lines.splitlines())


def shares(functions: Counter[str]) -> dict[str, float]:
    """The share of each part, and of the largest function."""
    parts = dict.fromkeys(PARTS, 0)
    for name, count in functions.items():
        parts[next(part for part, pattern in PARTS.items() if re.search(pattern, name))] += count
    parts["the largest function"] = max(functions.values())
    return {part: count / functions.total() for part, count in parts.items()}


def main(benchmark: str, cases: list[str]) -> None:
    columns = [shares(sample(benchmark, case)) for case in cases]
    print("| % of the time |", " | ".join(f"`{case}`" for case in cases), "|")
    print("|---" * (len(cases) + 1) + "|")
    for part in columns[0]:
        print(f"| {part} |", " | ".join(f"{100 * one[part]:.0f}" for one in columns), "|")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2:] or CASES)
