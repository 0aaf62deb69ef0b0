"""Measures plans, as in docs/performance.md, with the installed wheel: python campaigns.py [busy] [large] [query] [ray]."""

import json
import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import hms

SCENARIO = Path(__file__).absolute().parents[1] / "tests" / "small.toml"


def command(line: str) -> str:
    """Run the command, print its time and memory, and return its output."""
    began = time.perf_counter()
    child = subprocess.Popen([sys.executable, "-m", "hms", *line.split()], stdout=subprocess.PIPE, text=True)
    output = child.stdout.read()
    _, status, used = os.wait4(child.pid, 0)
    assert os.waitstatus_to_exitcode(status) in (0, 5)
    wall, cpu = time.perf_counter() - began, used.ru_utime + used.ru_stime
    print(f"{wall:7.2f} s wall {cpu:7.2f} s CPU {used.ru_maxrss // 1024:5} MB  hms {line}", flush=True)
    return output


def plan(name: str, configurations: int, replicates: int, settings: str) -> None:
    """Plan a campaign over the small scenario."""
    pauses = [f"{100 + number}ms" for number in range(configurations)]
    Path(f"{name}.toml").write_text(f"""
        version = 1
        scenario = {json.dumps(str(SCENARIO))}
        replicates = {replicates}
        set = {{ {settings} }}
        axes = {{ "stack.supervisor.backoff" = {json.dumps(pauses)} }}
    """)
    command(f"plan {name}.toml --out {name} --json")


def busy() -> None:
    """The share of two threads' time that is spent in short trials."""
    plan("busy", 10, 200, '"scenario.run.duration" = "24s"')
    done = json.loads(command("sweep busy --jobs 2 --json --quiet"))
    share, each = done["trial_seconds"] / 2 / done["wall_seconds"], done["trial_seconds"] / done["trials"]
    print(f"{share:.1%} in trials of {1000 * each:.1f} ms")


def large() -> None:
    """Time and memory as the number of trials grows. The trials are nearly empty."""
    empty = '"scenario.run.duration" = "1ms", "scenario.run.warmup" = "0s", "scenario.fault" = []'
    plan("wide", 1000, 1000, empty)
    for name, replicates in (("1e5", 1000), ("1e6", 10_000)):
        plan(name, 100, replicates, empty)
        for line in ("sweep {} -j1 -q", "sweep {} -j1 -q", "query {} --by configuration --mean events", "merge {} --json"):
            command(line.format(name))


def write_rows() -> None:
    """Random rows in the shape of results."""
    import numpy as np
    import polars as pl

    random, rows = np.random.default_rng(1), 10**7
    names = pl.Series(["shop", "sale", "gray", "disks"]).gather(random.integers(4, size=rows))
    columns = {"scenario": names, "timeout": random.integers(250, size=rows) / 10, "availability": random.random(rows)}
    pl.DataFrame(columns).write_parquet("rows.parquet")


def query() -> None:
    """Ten million rows in a thousand groups."""
    # In another process, since a child's peak memory starts at that of its parent.
    writer = multiprocessing.Process(target=write_rows)
    writer.start()
    writer.join()
    assert len(command("query rows.parquet --by scenario,timeout --mean availability").splitlines()) == 1001


def ray() -> None:
    """The share of a worker's time outside of batches, from the first task to the last stored result."""
    from hms import cluster

    plan("ray", 10, 600, "")
    log = Path("times").absolute()

    def timed(text: str, batch: int) -> bytes:
        began = time.perf_counter()
        shard = cluster._run_batch(text, batch)  # On the worker this is still the original.
        with log.open("a") as file:
            print(time.perf_counter() - began, file=file)
        return shard

    cluster._run_batch = timed
    began = time.perf_counter()
    with cluster.Cluster(cores=1) as workers:
        started = time.perf_counter()
        workers.run(hms.Plan("ray"))
        wall = time.perf_counter() - started
    times = [float(line) for line in log.read_text().split()]
    print(f"{1 - sum(times) / wall:.2%} of {wall:.1f} s outside of {len(times)} batches; start {started - began:.1f} s")


if __name__ == "__main__":
    benches = {bench.__name__: bench for bench in (busy, large, query, ray)}
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for name in sys.argv[1:] or benches:
            benches[name]()
