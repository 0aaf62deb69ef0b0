"""Times to detect gray faults and to mitigate repairable ones, with `full` in `lan-3-zones-swarm`.

Faults there overlap, and an outage counts for all that are active. So the time to mitigate is also
given by what else was injected at the time. Needs polars and scipy.
"""

import argparse
import json
import math
import subprocess
from pathlib import Path

import polars as pl
from scipy import stats

# The groups of `hms scorecard`.
STOPS_AND_REPAIRABLE = ["crash", "agent_crash", "hang", "pause", "partition"]
STOPS_AND_REPAIRABLE += ["disk_stall", "disk_full", "disk_errors"]
STOPS = [*STOPS_AND_REPAIRABLE, "crash_loop", "replica_down", "poison", "clog"]
REPAIRABLE = [*STOPS_AND_REPAIRABLE, "slow_cpu", "slow_disk", "slow_nic", "memory_leak"]
REPAIRABLE += ["handle_leak", "bit_flips", "misdirected"]
# These fail requests at any replica, so no recovery ends them.
INCURABLE = ["outage", "poison"]
# One of these faults leaves a majority of the hosts or an even split; several may leave neither.
HOST_FAULTS = ["crash", "pause", "partition"]
# The longest boot of the scenario.
BOOT_NS = 15 * 10**9
# An incident is looked at for this long at least: the target of the time to mitigate.
SHORTEST_NS = 5 * 10**9


def with_overlap(incidents: pl.DataFrame) -> pl.DataFrame:
    """Adds the column `overlap`: whether two host faults were active at once during the fault.

    It depends on the injected faults alone, not on what the stack has done.
    """
    end = pl.col("end_ns").fill_null(2**62) + (pl.col("kind") == "crash").cast(pl.Int64) * BOOT_NS
    spans = incidents.select("run_id", "fault", "kind", start="start_ns", until=end)
    hosts = spans.filter(pl.col("kind").is_in(HOST_FAULTS))
    pairs = hosts.join(hosts, on="run_id").filter(pl.col("fault") < pl.col("fault_right"))
    together = pairs.select(
        "run_id",
        first=pl.max_horizontal("start", "start_right"),
        last=pl.min_horizontal("until", "until_right"),
    ).filter(pl.col("first") < pl.col("last"))
    during = spans.join(together, on="run_id").filter(
        pl.col("first") < pl.max_horizontal("until", pl.col("start") + SHORTEST_NS),
        pl.col("start") < pl.col("last"),
    )
    marks = during.select("run_id", "fault", overlap=True).unique()
    marked = incidents.join(marks, on=["run_id", "fault"], how="left")
    return marked.with_columns(pl.col("overlap").fill_null(False))


def with_incurable(incidents: pl.DataFrame) -> pl.DataFrame:
    """Adds `incurable_s`: for how long after a fault's start overlapping incurable ones went on."""
    incurable = incidents.filter(pl.col("kind").is_in(INCURABLE))
    spans = incurable.select("run_id", first="start_ns", last="end_ns")
    during = incidents.join(spans, on="run_id").filter(
        pl.col("first") < pl.max_horizontal("end_ns", pl.col("start_ns") + SHORTEST_NS),
        pl.col("start_ns") < pl.col("last"),
    )
    left = (pl.col("last") - pl.col("start_ns")).max() / 1e9
    marks = during.group_by("run_id", "fault").agg(incurable_s=left)
    return incidents.join(marks, on=["run_id", "fault"], how="left")


def p95_interval(times: list[float]) -> str:
    """The 95 % interval of the 95th percentile, by order statistics."""
    padded = [0.0, *sorted(times), math.inf]
    low, high = stats.binom.interval(0.95, len(times), 0.95)
    return f"{padded[int(low)]:.1f}–{padded[int(high) + 1]:.1f}"


def print_row(label: str, incidents: pl.DataFrame, time: str, reached: str) -> None:
    """Prints the distribution of a censored time; `reached` is null where it is censored."""
    counted = incidents.filter(pl.col(time).is_not_null())
    times = [counted[time].quantile(share, "higher") for share in (0.5, 0.9, 0.95)]
    cells = " | ".join("–" if one is None else f"{one:.1f} s" for one in times)
    cells += f" ({p95_interval(counted[time].to_list())})"
    print(f"| {label} | {len(counted)} | {cells} | {counted[reached].null_count()} |")


def run(hms: str, folder: Path, seeds: int) -> pl.DataFrame:
    """The incidents of the scenario."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    scenario = Path(__file__).resolve().parent.parent / "scenarios" / "lan-3-zones-swarm.toml"
    lines = ["version = 1", f"scenario = {json.dumps(str(scenario))}", 'stack = "full"']
    lines += ["seed = 9001", f"replicates = {seeds}"]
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
    gray = incidents.filter(~pl.col("kind").is_in(STOPS))
    harmful = gray.filter(pl.col("client_outage_s") > 0)
    repairable = with_incurable(with_overlap(incidents)).filter(pl.col("kind").is_in(REPAIRABLE))
    print("| time | faults | p50 | p90 | p95 (95 % CI) | never |\n|---|---|---|---|---|---|")
    print_row("to detect gray faults", gray, "detection_counted_s", "detection_s")
    print_row("to detect those with an outage", harmful, "detection_counted_s", "detection_s")
    mitigation = ("service_recovery_counted_s", "service_recovery_s")
    print_row("to mitigate repairable faults", repairable, *mitigation)
    incurable, overlap = pl.col("incurable_s").is_not_null(), pl.col("overlap")
    blocked = repairable.filter(incurable, pl.col(mitigation[0]).is_not_null())
    print_row("… during an incurable fault", blocked, *mitigation)
    print_row("… (until that fault ended)", blocked, "incurable_s", "incurable_s")
    print_row("… during several host faults", repairable.filter(~incurable, overlap), *mitigation)
    print_row("… otherwise", repairable.filter(~incurable, ~overlap), *mitigation)


if __name__ == "__main__":
    main()
