# %% [markdown]
# # Failure detectors: fast or right
#
# A detector cannot tell a dead host from lost heartbeats. If it waits longer it is wrong less often, and slower. So detectors
# are compared by curves, not by single settings. This network loses a tenth of all messages, and hosts pause for one second.

# %%
import tempfile
from pathlib import Path

import polars as pl

import hms
from hms import plots

work = tempfile.TemporaryDirectory()
folder = Path(work.name)
pauses = [f'{{ kind = "pause", at = "{10 + 7.13 * n:.2f}s", for = "1s", target = {{ node = {n % 5} }} }}' for n in range(7)]
(folder / "lossy.toml").write_text(f"""
version = 1
name = "lossy"
run = {{ duration = "1min", warmup = "5s" }}
cluster = {{ nodes = 5 }}
network = {{ latency = {{ kind = "lognormal", median = "5ms", sigma = 1 }}, loss = 0.1 }}
fault = [{", ".join(pauses)}]
""")
(folder / "campaign.toml").write_text("""
version = 1
scenario = "lossy.toml"
replicates = 4
set = { "stack.health.detector" = "timeout" }

[axes]
"stack.health.heartbeat" = ["50ms", "100ms", "200ms"]
"stack.health.timeout" = ["250ms", "350ms", "500ms", "700ms", "900ms"]
""")
plan = hms.plan(folder / "campaign.toml", folder / "plan")
plan

# %% [markdown]
# A plan is a frozen campaign. Many machines could each run a slice of it, such as `plan.run("2/8")`; here one runs all.

# %%
plan.run()
results = plan.merge(folder / "results")
runs = results.table("runs").to_polars().rename({"stack.health.heartbeat": "heartbeat", "stack.health.timeout": "timeout"})
means = runs.group_by("heartbeat", "timeout").agg(pl.mean("detection_p50", "false_positives", "stack_messages"))
means = means.sort("heartbeat", "timeout")
curves = {
    f"heartbeat {heartbeat} s": rows.select("detection_p50", "false_positives").rows()
    for (heartbeat,), rows in means.group_by("heartbeat", maintain_order=True)
}
ax = plots.front(curves, xlabel="median detection time (s)", ylabel="false suspicions per node and hour")
ax.set_yscale("symlog", linthresh=10)
_ = ax.set_ylim(-1, 1e4)

# %% [markdown]
# Each point is a timeout, and the lower left is best. What counts is how many heartbeats fit into the timeout: with every one
# more, a false suspicion needs one more loss in a row. More frequent heartbeats move the whole curve, and cost messages:

# %%
means.group_by("heartbeat", maintain_order=True).agg(pl.mean("stack_messages"))

# %% [markdown]
# ## What a median hides
#
# A timeout near the length of a pause misses some pauses altogether. A mean over the detected ones would not show that. In this
# chart what was never detected stays in the total, so such a curve ends below 1.

# %%
times = {}
for timeout in ("350ms", "700ms", "1.1s"):
    settings = {"stack.health.detector": "timeout", "stack.health.timeout": timeout}
    tables = [hms.run(folder / "lossy.toml", seed=seed, set=settings).table("incidents").to_polars() for seed in range(1, 5)]
    times[f"timeout {timeout}"] = pl.concat(tables)["detection_s"]
ax = plots.ecdf(times, xlabel="detection time (s)")
