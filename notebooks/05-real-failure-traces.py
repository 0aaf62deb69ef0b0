# %% [markdown]
# # Replaying failure traces
#
# Los Alamos National Laboratory has published years of failures of its machines (Schroeder and Gibson, DSN 2006). This notebook
# replays those of a machine with 49 nodes.
#
# The record is not part of HMS: [datasets/README.md](../datasets/README.md) says where to get it, and `HMS_DATASETS` names its
# folder. Without it, a synthetic trace is drawn from distributions that were fitted to the record.

# %%
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import polars as pl

import hms
from hms import plots, statistics

work = tempfile.TemporaryDirectory()
file = Path(work.name) / "trace.csv"
if "HMS_DATASETS" in os.environ and Path(os.environ["HMS_DATASETS"], "lanl-failures").is_dir():
    source, words, start = "LANL record", "import lanl --select lanl/sys02", "730d"
else:
    source, words, start = "synthetic trace", "synth lanl --nodes 49 --days 365", "0d"
subprocess.run([sys.executable, "-m", "hms", "dataset", *words.split(), "--out", file], check=True, capture_output=True)
trace = pl.read_csv(file, comment_prefix="#", infer_schema_length=None)
print(f"{source}: {trace.height} failures")

# %% [markdown]
# ## Why not an exponential model?
#
# The usual model has one number, the mean time to repair. Compare the trace with an exponential distribution of the same mean:
# most repairs are much quicker than it says, and a few take far longer.

# %%
hours = trace["duration_s"].drop_nulls() / 3600
exponential = np.random.default_rng(1).exponential(hours.mean(), len(hours))
ax = plots.ecdf({source: hours, "exponential": exponential}, xlabel="time to repair (hours)")
_ = ax.set(xscale="log", xlim=(0.02, None))

# %%
{"mean": statistics.bootstrap_interval(hours), "median": statistics.quantile_interval(hours, 0.5)}

# %% [markdown]
# ## The replay
#
# In the scenario `lanl-replay` hosts fail and return exactly as in the trace, and send a heartbeat every five minutes. Here are
# three weeks with a short and a long timeout.

# %%
replay = {"run.duration": "21d", "fault[0].trace": {"file": file, "renumber": True, "from": start}}
runs = {f"timeout {time}": hms.run("lanl-replay", set=replay | {"stack.health.timeout": time}) for time in ("16min", "60min")}
minutes = {name: run.table("incidents").to_polars()["detection_s"] / 60 for name, run in runs.items()}
ax = plots.ecdf(minutes, xlabel=f"detection time (minutes), {source}")
_ = ax.set(xscale="log", xlim=(5, None))

# %% [markdown]
# A host that is back before the timeout is never suspected. Short outages are common, so the long timeout misses a large share
# of all failures. In the record, groups of hosts also fail together, and some of those are found late or never.
# The availability of the hosts is that of the trace, whatever the stack does:

# %%
pl.DataFrame({"stack": name} | run.objectives for name, run in runs.items()).select("stack", "detected", "node_availability")
