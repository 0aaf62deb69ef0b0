"""Draws the CPU time of the searches that `scale.py` has measured against their services."""

from __future__ import annotations

import argparse
import csv
from pathlib import Path

import matplotlib
from matplotlib.figure import Figure

#: The start of a system's name, with the label, marker and colour of its family.
FAMILIES = [
    ("generated", "four even tiers", "o", "#0072B2"),
    ("tiers", "uneven tiers", "s", "#009E73"),
    ("fan-out", "fan-out", "^", "#E69F00"),
    ("chains", "long chains", "v", "#CC79A7"),
    ("media", "media, at a high rate", "D", "#555555"),
]


def main() -> None:
    """Writes the chart."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("searches", type=Path, help="the CSV file")
    parser.add_argument("chart", type=Path, help="an SVG or PNG file to write")
    given = parser.parse_args()
    rows = list(csv.DictReader(given.searches.read_text().splitlines()))

    matplotlib.rcParams.update({"svg.hashsalt": "hms", "svg.fonttype": "none", "font.size": 9})
    figure = Figure(figsize=(6, 3.2), layout="constrained")
    panel = figure.subplots()
    for start, label, marker, color in FAMILIES:
        own = [row for row in rows if row["system"].startswith(start)]
        if not own:
            continue
        services = [int(row["services"]) for row in own]
        minutes = [float(row["cpu_minutes"]) for row in own]
        panel.plot(services, minutes, marker, color=color, label=label)

    panel.set(xscale="log", xlabel="services", ylabel="CPU minutes of one search")
    panel.set_xticks([10, 25, 50, 100, 200], ["10", "25", "50", "100", "200"])
    panel.minorticks_off()
    panel.set_ylim(bottom=0)
    panel.grid(alpha=0.25)
    figure.legend(loc="outside upper center", ncols=3, frameon=False)
    figure.savefig(given.chart, metadata={"Date": None} if given.chart.suffix == ".svg" else None)


if __name__ == "__main__":
    main()
