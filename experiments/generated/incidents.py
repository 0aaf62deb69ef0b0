"""Times to detect gray faults and to mitigate repairable ones, with `full` in `lan-3-zones-swarm`.

Faults there overlap, and an outage counts for all that are active. So each figure is also given for
the faults that were alone, and the time to mitigate also for runs with only repairable faults.
Needs polars.
"""

import argparse
import json
import subprocess
from pathlib import Path

import polars as pl

# The groups of `hms scorecard`.
STOPS_AND_REPAIRABLE = ["crash", "agent_crash", "hang", "pause", "partition"]
STOPS_AND_REPAIRABLE += ["disk_stall", "disk_full", "disk_errors"]
STOPS = [*STOPS_AND_REPAIRABLE, "crash_loop", "replica_down", "poison", "clog"]
REPAIRABLE = [*STOPS_AND_REPAIRABLE, "slow_cpu", "slow_disk", "slow_nic", "memory_leak"]
REPAIRABLE += ["handle_leak", "bit_flips", "misdirected"]
# The same, by their names in a swarm.
REPAIRABLE_SWARM = ["crash", "agent_crash", "hang", "pause", "partition", "disk", "domain"]
REPAIRABLE_SWARM += ["slow_cpu", "slow_disk", "slow_nic", "memory_leak", "handle_leak"]
# A momentary fault, such as the crash of a process, counts as active for this long.
SHORTEST_NS = 5 * 10**9


def with_alone(incidents: pl.DataFrame) -> pl.DataFrame:
    """Adds the column `alone`: whether no other fault was active at the same time."""
    end = pl.col("end_ns").fill_null(2**62)
    spans = incidents.with_columns(until=pl.max_horizontal(end, pl.col("start_ns") + SHORTEST_NS))
    others = spans.select("run_id", "fault", "start_ns", "until")
    overlapped = spans.join(others, on="run_id").filter(
        pl.col("fault") != pl.col("fault_right"),
        pl.col("start_ns") < pl.col("until_right"),
        pl.col("start_ns_right") < pl.col("until"),
    )
    marks = overlapped.select("run_id", "fault", alone=False).unique()
    marked = incidents.join(marks, on=["run_id", "fault"], how="left")
    return marked.with_columns(pl.col("alone").fill_null(True))


def print_rows(label: str, incidents: pl.DataFrame, time: str, reached: str) -> None:
    """Prints the distribution of a censored time; `reached` is null where it is censored."""
    counted = incidents.filter(pl.col(time).is_not_null())
    for name, part in [(label, counted), ("the same, alone", counted.filter("alone"))]:
        times = [part[time].quantile(share, "higher") for share in (0.5, 0.9, 0.95)]
        cells = " | ".join("–" if one is None else f"{one:.1f} s" for one in times)
        print(f"| {name} | {len(part)} | {cells} | {part[reached].null_count()} |")


def run(hms: str, folder: Path, seeds: int, kinds: list[str] | None = None) -> pl.DataFrame:
    """The incidents of the scenario, with only these kinds of faults if any are given."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    scenario = Path(__file__).resolve().parent.parent / "scenarios" / "lan-3-zones-swarm.toml"
    lines = ["version = 1", f"scenario = {json.dumps(str(scenario))}", 'stack = "full"']
    lines += ["seed = 7001", f"replicates = {seeds}"]
    lines += [f'set."scenario.swarm.kinds" = {json.dumps(kinds)}'] if kinds else []
    campaign = folder.with_suffix(".toml")
    campaign.write_text("\n".join(lines) + "\n")
    command = [hms, "sweep", str(campaign), "--out", str(folder), "--quiet"]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return with_alone(pl.read_parquet(folder / "incidents.parquet"))


def main() -> None:
    """Runs the seeds and prints a table in Markdown."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=200, help="number of seeds")
    parser.add_argument("--hms", default="hms", help="the command")
    parser.add_argument("--out", type=Path, default=Path("results/incidents"))
    arguments = parser.parse_args()
    incidents = run(arguments.hms, arguments.out / "swarm", arguments.seeds)
    gray = incidents.filter(~pl.col("kind").is_in(STOPS))
    harmful = gray.filter(pl.col("client_outage_s") > 0)
    repairable = incidents.filter(pl.col("kind").is_in(REPAIRABLE))
    print("| time | faults | p50 | p90 | p95 | never |\n|---|---|---|---|---|---|")
    print_rows("to detect gray faults", gray, "detection_counted_s", "detection_s")
    print_rows("to detect those with an outage", harmful, "detection_counted_s", "detection_s")
    mitigation = ("service_recovery_counted_s", "service_recovery_s")
    print_rows("to mitigate repairable faults", repairable, *mitigation)
    incidents = run(arguments.hms, arguments.out / "repairable", arguments.seeds, REPAIRABLE_SWARM)
    print_rows("to mitigate them where no other kinds occur", incidents, *mitigation)


if __name__ == "__main__":
    main()
