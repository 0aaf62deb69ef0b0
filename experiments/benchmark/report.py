"""Prints the tables of docs/search-benchmark.md from a CSV file of runs, and draws their plot."""

from __future__ import annotations

import argparse
import csv
import itertools
from collections import defaultdict
from pathlib import Path
from statistics import fmean, stdev

import matplotlib
from matplotlib.figure import Figure

OURS = "guided"
DEVELOPED_ON = ("stalls-v1", "gossip-v1", "calls-v1", "mesh-small-v1", "mesh-wide-v1", "haproxy-v1")
UNSEEN = ("raft-v1", "hangs-v1", "overload-v1", "mesh-medium-v1", "nginx-v1", "envoy-v1")
BUDGETS = (100, 200, 400)
LEVEL = 0.05
#: Student's t for a 95 % interval over the 30 runs of six problems.
T_OF_30 = 2.045
#: Okabe and Ito's colors.
COLORS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7", "#E69F00", "#56B4E9", "#808080", "#000000")

#: The losses of the repetitions in the order of their seeds, by problem, method and trials.
Runs = dict[tuple[str, str, int], list[float]]


def read(path: Path) -> Runs:
    runs: Runs = defaultdict(list)
    with path.open(newline="") as file:
        for row in sorted(csv.DictReader(file), key=lambda row: int(row["seed"])):
            runs[row["problem"], row["method"], int(row["trials"])].append(float(row["loss"]))
    return dict(runs)


def methods_on(runs: Runs, problems: tuple[str, ...]) -> list[str]:
    """Those that have all repetitions of all these problems, ours first."""
    repetitions = max(map(len, runs.values()))
    methods = dict.fromkeys([OURS, *(method for _, method, _ in runs)])
    return [
        method
        for method in methods
        if all(len(runs.get((name, method, BUDGETS[-1]), [])) == repetitions for name in problems)
    ]


def mean_ranks(runs: Runs, problems: tuple[str, ...], methods: list[str]) -> dict[str, float]:
    """Each repetition of each problem ranks the methods. Equal losses share their ranks."""
    ranks: dict[str, list[float]] = defaultdict(list)
    for problem in problems:
        for losses in zip(*(runs[problem, method, BUDGETS[-1]] for method in methods), strict=True):
            for method, loss in zip(methods, losses, strict=True):
                lower = sum(other < loss for other in losses)
                ranks[method].append(lower + (losses.count(loss) + 1) / 2)
    return {method: fmean(own) for method, own in ranks.items()}


def p_higher(first: list[float], second: list[float]) -> float:
    """How likely the first losses would be this much higher by chance: one-sided, by sign flips."""
    differences = [own - other for own, other in zip(first, second, strict=True)]
    flips = list(itertools.product((1, -1), repeat=len(differences)))
    sums = (
        sum(sign * each for sign, each in zip(flip, differences, strict=True)) for flip in flips
    )
    return sum(total >= sum(differences) - 1e-12 for total in sums) / len(flips)


def table(runs: Runs, problems: tuple[str, ...], methods: list[str]) -> str:
    """Mean losses at the end. In brackets: the repetitions in which a method beats ours, with * if
    that is significant."""
    ranks = mean_ranks(runs, problems, methods)
    lines = [f"| method | {' | '.join(problems)} | mean rank |", "|---" * (len(problems) + 2) + "|"]
    for method in sorted(methods, key=lambda method: ranks[method]):
        cells = []
        for problem in problems:
            losses = runs[problem, method, BUDGETS[-1]]
            ours = runs[problem, OURS, BUDGETS[-1]]
            wins = sum(loss < own for loss, own in zip(losses, ours, strict=True))
            mark = "*" if p_higher(ours, losses) <= LEVEL else ""
            cells.append(f"{fmean(losses):.2f}" + (f" ({wins}{mark})" if wins else ""))
        lines.append(f"| `{method}` | {' | '.join(cells)} | {ranks[method]:.2f} |")
    return "\n".join(lines)


def ablation(runs: Runs, variants: list[str]) -> str:
    """What each variant adds to our loss, paired over all runs of the first six problems."""
    lines = ["| method | " + " | ".join(f"{each} trials" for each in BUDGETS) + " |"]
    lines.append("|---" * (len(BUDGETS) + 1) + "|")
    for method in [OURS, *variants]:
        cells = []
        for budget in BUDGETS:
            own, ours = (
                [loss for problem in DEVELOPED_ON for loss in runs[problem, name, budget]]
                for name in (method, OURS)
            )
            rises = [loss - other for loss, other in zip(own, ours, strict=True)]
            width = T_OF_30 * stdev(rises) / len(rises) ** 0.5
            is_ours = method == OURS
            cells.append(f"{fmean(own):.2f}" if is_ours else f"{fmean(rises):+.2f} ± {width:.2f}")
        lines.append(f"| `{method}` | {' | '.join(cells)} |")
    return "\n".join(lines)


def plot(runs: Runs, methods: list[str], path: Path) -> None:
    """A panel for each problem. A method whose result never changes is a dashed line."""
    matplotlib.rcParams.update({"svg.hashsalt": "hms", "svg.fonttype": "none", "font.size": 9})
    figure = Figure(figsize=(11, 5.2), layout="constrained")
    panels = figure.subplots(2, 6, sharex=True, sharey=True)
    for panel, problem in zip(panels.flat, UNSEEN + DEVELOPED_ON, strict=True):
        for method, color in zip(methods, itertools.cycle(COLORS), strict=False):
            if method not in methods_on(runs, (problem,)):
                continue
            means = [fmean(runs[problem, method, budget]) for budget in BUDGETS]
            is_rule = all(
                runs.get((name, method, BUDGETS[0])) == runs.get((name, method, BUDGETS[-1]))
                for name in UNSEEN
            )
            panel.plot(
                BUDGETS,
                means,
                color=color,
                label=method,
                linestyle="--" if is_rule else "-",
                linewidth=2.6 if method == OURS else 1.2,
                marker=None if is_rule else "o",
                markersize=3,
                zorder=3 if method == OURS else 2,
            )
        panel.set(title=problem, ylim=(0, 1.15), xticks=BUDGETS)
        panel.grid(alpha=0.25)
    panels[0][0].set_ylabel("unseen problems\nloss (baseline: 1)")
    panels[1][0].set_ylabel("developed on\nloss (baseline: 1)")
    figure.supxlabel("trials; rules can cover each other at 1, or lie above 1.15", fontsize=9)
    handles, labels = panels[0][0].get_legend_handles_labels()
    figure.legend(handles, labels, loc="outside upper center", ncols=len(methods), frameon=False)
    figure.savefig(path, metadata={"Date": None})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("runs", type=Path, help="the CSV file")
    parser.add_argument("plot", type=Path, nargs="?", help="an SVG or PNG file to write")
    options = parser.parse_args()
    runs = read(options.runs)
    variants = [method for method in methods_on(runs, DEVELOPED_ON) if "-without-" in method]
    for group in (UNSEEN, DEVELOPED_ON):
        # Ranks need the same methods on every problem.
        most = max(len(methods_on(runs, (name,))) for name in group)
        problems = tuple(name for name in group if len(methods_on(runs, (name,))) == most)
        methods = [method for method in methods_on(runs, problems) if method not in variants]
        if OURS in methods:
            print(table(runs, problems, methods), end="\n\n")
    if variants:
        print(ablation(runs, variants))
    if options.plot:
        plot(runs, methods_on(runs, UNSEEN[:1]), options.plot)


if __name__ == "__main__":
    main()
