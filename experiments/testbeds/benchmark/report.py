"""Prints the tables of docs/search-benchmark.md from a CSV file of runs, and draws their plot."""

from __future__ import annotations

import argparse
import csv
import itertools
from collections import defaultdict
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

import matplotlib
from matplotlib.figure import Figure

UNSEEN = ("stack-19-v1", "stack-20-v1", "mesh-21-v1", "haproxy-22-v1", "nginx-23-v1", "envoy-24-v1")
#: An answer is good if it has this share of the reference's gain.
GOOD = 0.85
#: Okabe and Ito's colors.
COLORS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#808080", "#000000")


class Run(NamedTuple):
    """The answer of one run. Its gain is at most 0 if it does harm."""

    gain: float
    is_harmful: bool
    trials: int


#: By method and problem, in the order of the seeds.
Runs = dict[str, dict[str, list[Run]]]


def read(path: Path) -> Runs:
    runs: Runs = defaultdict(lambda: defaultdict(list))
    with path.open(newline="") as file:
        for row in sorted(csv.DictReader(file), key=lambda row: int(row["seed"])):
            run = Run(1 - float(row["loss"]), bool(row["harm"]), int(row["trials_used"]))
            runs[row["method"]][row["problem"]].append(run)
    return runs


def reference(runs: Runs, problem: str) -> float:
    """The best gain without harm that any run has found."""
    return max(run.gain for own in runs.values() for run in own.get(problem, []))


def compared(runs: Runs) -> list[str]:
    """The methods that have run every unseen problem, the best first. Long searches only set references."""
    methods = [name for name in runs if set(UNSEEN) <= runs[name].keys() and "-long" not in name]
    return sorted(methods, key=lambda name: -mean_gain(runs[name]))


def mean_gain(by_problem: dict[str, list[Run]]) -> float:
    return fmean(fmean(run.gain for run in by_problem[problem]) for problem in UNSEEN)


def summary(runs: Runs) -> str:
    lines = ["| method | mean gain | answers with 85 % of the reference | harmful | mean trials |"]
    lines.append("|---" * 5 + "|")
    for method in compared(runs):
        own = [(run, reference(runs, name)) for name in UNSEEN for run in runs[method][name]]
        good = sum(run.gain >= GOOD * best for run, best in own)
        harmful = sum(run.is_harmful for run, _ in own)
        trials = fmean(run.trials for run, _ in own)
        gain = 100 * mean_gain(runs[method])
        lines.append(
            f"| `{method}` | {gain:.0f} % | {good} of {len(own)} | {harmful} | {trials:,.0f} |"
        )
    return "\n".join(lines)


def by_problem(runs: Runs, methods: list[str]) -> str:
    """The gain of each seed, in percent."""
    lines = ["| problem | reference | " + " | ".join(f"`{name}`" for name in methods) + " |"]
    lines.append("|---" * (len(methods) + 2) + "|")
    for problem in UNSEEN:
        cells = [f"`{problem}`", f"{100 * reference(runs, problem):.0f}"]
        for method in methods:
            own = runs[method][problem]
            gains = ("harm" if run.is_harmful else f"{100 * run.gain:.0f}" for run in own)
            cells.append(", ".join(gains))
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def plot(runs: Runs, methods: list[str], path: Path) -> None:
    """A panel for each unseen problem, with a dot for each answer."""
    matplotlib.rcParams.update({"svg.hashsalt": "hms", "svg.fonttype": "none", "font.size": 9})
    figure = Figure(figsize=(11, 0.9 + 0.3 * len(methods)), layout="constrained")
    panels = figure.subplots(1, len(UNSEEN), sharex=True, sharey=True)

    for panel, problem in zip(panels, UNSEEN, strict=True):
        best = 100 * reference(runs, problem)
        panel.axvspan(GOOD * best, best, color="#009E73", alpha=0.15, linewidth=0)
        for row, (method, color) in enumerate(zip(methods, itertools.cycle(COLORS))):
            own = runs[method][problem]
            for number, run in enumerate(own):
                height = row + 0.22 * (number - (len(own) - 1) / 2)
                marker = "x" if run.is_harmful else "o"
                panel.plot(100 * max(run.gain, 0), height, marker, color=color, markersize=4.5)
        panel.set(title=problem, xlim=(-6, 106), xticks=(0, 50, 100))
        panel.grid(axis="x", alpha=0.25)

    panels[0].set_yticks(range(len(methods)), methods)
    panels[0].set_ylim(len(methods) - 0.5, -0.5)
    figure.supxlabel(
        "simulated gain in %, one dot for each seed; shaded: 85 % of the reference or more; x: harm",
        fontsize=9,
    )
    figure.savefig(path, metadata={"Date": None} if path.suffix == ".svg" else None)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("runs", type=Path, help="the CSV file")
    parser.add_argument("plot", type=Path, nargs="?", help="an SVG or PNG file to write")
    options = parser.parse_args()
    runs = read(options.runs)
    methods = compared(runs)

    print(summary(runs), end="\n\n")
    searches = [name for name in methods if len(runs[name][UNSEEN[0]]) > 1]
    print(by_problem(runs, searches))
    if options.plot:
        plot(runs, methods, options.plot)


if __name__ == "__main__":
    main()
