"""Trials per CPU second of two `hms` commands: `python compare.py OLD NEW`.

The commands take turns on the same sweeps, with one job. Each figure is the median of the rounds.
The last column says whether all objectives of the two commands are equal.
"""

import json
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

SCENARIOS = Path(__file__).resolve().parents[4] / "experiments" / "scenarios"
# Trials of a sweep: enough for its start and its files not to count.
TRIALS = {"quickstart": 8, "lan-3-zones": 2, "boutique": 16}
ROUNDS = 5


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def sweep(command: str, scenario: str) -> tuple[float, object]:
    """The trials per CPU second of a sweep, and its results."""
    with tempfile.TemporaryDirectory() as folder:
        campaign = Path(folder) / "speed.toml"
        path = json.dumps(str(SCENARIOS / f"{scenario}.toml"), ensure_ascii=False)
        campaign.write_text(f"version = 1\nscenario = {path}\nreplicates = {TRIALS[scenario]}\n")
        line = [command, "sweep", str(campaign), "--out", f"{folder}/out", "--jobs", "1", "--json"]
        before = children_seconds()
        printed = subprocess.run([*line, "--quiet"], check=True, stdout=subprocess.PIPE).stdout
        seconds = children_seconds() - before
    return TRIALS[scenario] / seconds, json.loads(printed)["configurations"]


def main(old: str, new: str) -> None:
    print(f"{'trials per CPU second':<22}{'old':>7}{'new':>7}{'ratio':>7}  {'range':<14}results")
    for scenario in TRIALS:
        rounds = [(sweep(old, scenario), sweep(new, scenario)) for _ in range(ROUNDS)]
        olds, news = [one[0] for one, _ in rounds], [other[0] for _, other in rounds]
        ratios = [after / before for before, after in zip(olds, news, strict=True)]
        medians = "".join(f"{statistics.median(rates):>7.2f}" for rates in (olds, news, ratios))
        spread = f"{min(ratios):.2f} to {max(ratios):.2f}"
        same = all(one[1] == other[1] for one, other in rounds)
        print(f"{scenario:<22}{medians}  {spread:<14}{'equal' if same else 'different'}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
