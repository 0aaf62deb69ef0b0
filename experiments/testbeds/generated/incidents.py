"""Times to detect gray faults, with `full` in `lan-3-zones-swarm`. Needs polars and scipy."""

import argparse
import json
import math
import subprocess
from pathlib import Path

import polars as pl
from scipy import stats

# The faults by which something stops, is cut off or rejects requests, as in `hms scorecard`.
STOPS = ["crash", "agent_crash", "crash_loop", "replica_down", "poison", "hang", "pause"]
STOPS += ["partition", "clog", "disk_stall", "disk_full", "disk_errors"]


def p95_interval(times: list[float]) -> str:
    """The 95 % interval of the 95th percentile, by order statistics."""
    padded = [0.0, *sorted(times), math.inf]
    low, high = stats.binom.interval(0.95, len(times), 0.95)
    return f"{padded[int(low)]:.1f}–{padded[int(high) + 1]:.1f}"


def print_row(label: str, incidents: pl.DataFrame) -> None:
    """Prints the distribution of the censored time to detect, of the gray faults among these."""
    gray = incidents.filter(~pl.col("kind").is_in(STOPS)).drop_nulls("detection_counted_s")
    times = gray["detection_counted_s"]
    quantiles = [times.quantile(share, "higher") for share in (0.5, 0.9, 0.95)]
    cells = " | ".join("–" if one is None else f"{one:.1f} s" for one in quantiles)
    cells += f" ({p95_interval(times.to_list())})"
    print(f"| {label} | {len(gray)} | {cells} | {gray['detection_s'].null_count()} |")


def run(hms: str, folder: Path, seeds: int) -> pl.DataFrame:
    """The incidents of the scenario."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    scenario = Path(__file__).resolve().parents[2] / "scenarios" / "lan-3-zones-swarm.toml"
    lines = ["version = 1", f"scenario = {json.dumps(str(scenario))}", 'stack = "full"']
    lines += ["seed = 12001", f"replicates = {seeds}"]
    campaign = folder.with_suffix(".toml")
    campaign.write_text("\n".join(lines) + "\n")
    command = [hms, "sweep", str(campaign), "--out", str(folder), "--quiet"]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return pl.read_parquet(folder / "incidents.parquet")


def main() -> None:
    """Runs the seeds and prints a table in Markdown."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=320, help="number of seeds")
    parser.add_argument("--hms", default="hms", help="the command")
    parser.add_argument("--out", type=Path, default=Path("results/incidents"))
    arguments = parser.parse_args()
    incidents = run(arguments.hms, arguments.out / "swarm", arguments.seeds)
    print("| gray faults | number | p50 | p90 | p95 (95 % CI) | never |\n|---|---|---|---|---|---|")
    print_row("all", incidents)
    print_row("with an outage", incidents.filter(pl.col("client_outage_s") > 0))


if __name__ == "__main__":
    main()
