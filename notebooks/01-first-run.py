# %% [markdown]
# # A first run
#
# A **scenario** describes a cluster, its load and its faults. A **stack** says how the cluster heals itself. A **seed** decides
# every random draw. The same three always give the same run. The built-in `quickstart` has nine hosts and six faults.

# %%
import hms
from hms import plots, statistics

run = hms.run("quickstart", seed=1)
run.plot("timeline")

# %% [markdown]
# Each lane is a fault, with its detection and its recovery. The same facts are a table, which polars reads without a copy.
# `rungs` lists the recovery actions, and `restore_s` is the time to restore service.

# %%
run.table("incidents").to_polars().select("name", "detection_s", "rungs", "restore_s")

# %% [markdown]
# ## Which component helps?
#
# One run is one sample. To compare, run each variant on the *same* seeds and take differences seed by seed, so that what the
# seeds have in common cancels out. `crashes.toml` has two replicas with little reserve, and `set` changes any value.


# %%
def lost(settings: dict, stack: str = "default") -> list[float]:
    """The percentage of requests that clients lose, on twenty seeds."""
    return [100 * hms.run("crashes.toml", stack=stack, seed=seed, set=settings).objectives["client_loss"] for seed in range(20)]


default = lost({})
variants = {f"{name} off": lost({f"stack.{name}.enabled": False}) for name in ("health", "supervisor", "breaker")}
variants["everything off"] = lost({}, "off")
ax = plots.ablation(default, variants, xlabel="more requests lost than with the default stack (% of all)")

# %% [markdown]
# No host fails here, so it is the supervisor that matters. Where an interval includes zero, these seeds do not show a difference.
# Four questions were asked at once, which Holm's correction of the p-values accounts for:

# %%
p_values = [statistics.paired_test(default, values) for values in variants.values()]
dict(zip(variants, statistics.holm(p_values), strict=True))

# %% [markdown]
# ## Decide yourself
#
# `hms.Env` stops where a node is about to choose a recovery action. Forks of it meet the same future, so the difference between
# them is caused by the action alone. Here the crash is taken out, and a replica hangs.

# %%
env = hms.Env("crashes.toml", set={"fault[0]": None})
decision, _ = env.reset(seed=1)
print(decision)
for action in decision.actions:
    fork = env.fork()
    fork.step(action)
    print(f"{action}: {fork.play()} requests lost by the end of the run")
