"""Compares HMS with records of the real controllers. Fails unless nine in ten cases agree."""

import argparse
import json
import sys
import tempfile
from itertools import zip_longest
from pathlib import Path

from case import Case, Step
from model import Hms, simulate


def tolerance(case: Case, at: float) -> float:
    """3 s, a tenth of the time since the first step, and the period of a timer of unknown phase."""
    since = at - case.steps[0].at if case.steps else at
    period = 0
    if case.autoscaler is not None:
        period = 15
    elif any(step.kind in ("crash", "cut") for step in case.steps):
        period = 10
    return 3 + max(since, 0) / 10 + period


def agree(case: Case, real: list[float], simulated: list[float]) -> bool:
    """Whether each event has its partner in time. A missing one counts as at the end of the case."""
    pairs = zip_longest(real, simulated, fillvalue=case.seconds)
    return all(
        abs(first - second) <= tolerance(case, min(first, second)) for first, second in pairs
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hms", type=Path, required=True, help="the program")
    parser.add_argument("records", type=Path, nargs="+", help="what record.py has printed")
    arguments = parser.parse_args()
    lines = [line for file in arguments.records for line in file.read_text().splitlines()]
    agreed = 0
    for record in map(json.loads, lines):
        steps = [Step(**step) for step in record["case"]["steps"]]
        case = Case(**record["case"] | {"steps": steps})
        with tempfile.TemporaryDirectory() as folder:
            simulated = simulate(Hms(arguments.hms, Path(folder)), case)
        agrees = all(agree(case, record["real"][key], times) for key, times in simulated.items())
        agreed += agrees
        print("agrees" if agrees else "differs", case.name)
        for key, times in simulated.items():
            print(f"  {key}: real {record['real'][key]}, HMS {times}")
    print(f"{agreed} of {len(lines)} cases agree")
    sys.exit(not lines or 10 * agreed < 9 * len(lines))


if __name__ == "__main__":
    main()
