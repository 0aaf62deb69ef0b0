# %% [markdown]
# # Reading an optimization
#
# `search.toml` asks for a stack that loses few requests and uses little processor time. `hms evolve` uses three sets of seeds:
# it **searches** on one, **chooses** among the finalists on a second, and **judges** its choice on a third.

# %%
import tempfile
from pathlib import Path

import numpy as np
import polars as pl
from IPython.display import Markdown

import hms
from hms import plots

work = tempfile.TemporaryDirectory()
results = hms.evolve("search.toml", Path(work.name) / "search")
history, finalists = (results.table(name).to_polars() for name in ("history", "front"))
ax = plots.chart(results.charts()["convergence"])

# %% [markdown]
# If this curve still falls at its end, the search needs more generations. Its last value is no result: of many candidates on
# few seeds, the best is partly lucky. The dots are the result, on held-out seeds.
#
# ## The front
#
# Two objectives have no single best. On the joined points, one can only improve at the cost of the other. The finalists were
# measured again on other seeds, so the gap between the two lines shows how much depends on the seeds. Candidates that
# lose twice as much as the default are left out.

# %%
problem = hms.Problem("search.toml")
(default,) = problem.evaluate([problem.baseline], validation=True)
percent = pl.col("client_loss", "overhead_cpu") * 100
points = {
    "candidates, search seeds": history.filter(pl.col("client_loss") < 2 * default.objectives[0]).select(percent).rows(),
    "finalists, validation seeds": finalists.select(percent).rows(),
    "default stack, validation seeds": [[100 * loss for loss in default.objectives]],
}
ax = plots.front(points, xlabel="requests lost (%)", ylabel="processor time of the stack (%)")

# %% [markdown]
# ## Which genes matter?
#
# The history has the values of every candidate. Rank correlations are a first hint, and no more: the search has not drawn its
# candidates independently.

# %%
pl.concat(
    history.select(gene=pl.lit(gene), **{name: pl.corr(gene, name, method="spearman") for name in problem.objectives})
    for gene in problem.genes
)

# %% [markdown]
# ## The verdict
#
# Only the held-out seeds say whether anything was gained. The report begins with that; its other sections test which change
# causes the gain.

# %%
report = (results.folder / "report.md").read_text(encoding="utf-8")
Markdown(report.split("\n## ")[0])

# %% [markdown]
# ## Check it yourself
#
# The table `trials` has every simulation of the search. A figure is the weighted mean of its losses, and the verdict compares
# the two stacks on the held-out seeds. Its test flips the signs of their differences, and is corrected for the two objectives.

# %%
trials = results.table("trials").to_polars()
judged = trials.filter(pl.col("stack").is_not_null(), condition="scenario").sort("seed")


def mean(name: str) -> pl.Expr:
    """Pool the losses in an objective."""
    return (pl.col(f"loss_{name}").dot(f"weight_{name}") / pl.col(f"weight_{name}").sum()).alias(name)


def p_value(name: str) -> float:
    """Say how often random signs give such a difference."""
    before, after = (judged.filter(stack=stack)[f"loss_{name}"].to_numpy() for stack in ("baseline", "optimized"))
    signs = np.random.default_rng(1).choice([-1, 1], (50_000, len(before)))
    return float(np.mean(abs(signs @ (after - before)) >= abs(sum(after - before)) * (1 - 1e-9)))


means = judged.group_by("stack").agg(mean(name) for name in problem.objectives).sort("stack")
smaller, larger = sorted((p_value(name), name) for name in problem.objectives)
p = {smaller[1]: min(1, 2 * smaller[0]), larger[1]: min(1, max(2 * smaller[0], larger[0]))}

verdict = results.table("verdict").to_polars().filter(sample="held_out", condition="scenario").sort("stack")
for name in problem.objectives:
    stated = verdict.filter(figure=name)
    assert np.allclose(means[name], stated["value"]) and abs(p[name] - stated["p"][-1]) < 0.02
means.with_columns(**{f"p of {name}": value for name, value in p.items()})

# %% [markdown]
# `leads_at` marks the trials behind the curve of convergence, with the points at which their candidate has led.

# %%
leads = trials.drop_nulls("leads_at").with_columns(trials=pl.col("leads_at").str.split(" ").cast(pl.List(pl.UInt64)))
leaders = leads.explode("trials").group_by("trials", "candidate").agg(mean("client_loss"))
curve = leaders.group_by("trials").agg(pl.min("client_loss")).sort("trials")

generations = results.table("generations").to_polars().join(curve, on="trials", how="left")
assert np.allclose(generations["client_loss"], generations["best_client_loss"])
curve
