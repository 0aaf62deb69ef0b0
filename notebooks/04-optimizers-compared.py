# %% [markdown]
# # Our engine, pymoo and Optuna on the simulator
#
# `hms.Problem` turns an optimization campaign into a function from the unit cube to losses, so any optimizer can work on it.
# A fair comparison gives each the same number of evaluations, repeats each, and includes random search.
#
# This notebook needs the extras `[pymoo]` and `[optuna]`.

# %%
import optuna
import polars as pl
from pymoo.algorithms.moo.nsga2 import NSGA2
from pymoo.optimize import minimize

import hms
from hms import plots, statistics

BUDGET, POPULATION, REPETITIONS = 40, 8, 3
optuna.logging.set_verbosity(optuna.logging.WARNING)
problem = hms.Problem("search.toml")
problem


# %%
def with_hms(seed: int, algorithm: str = "nsga2") -> list:
    """The points that our engine tries. `optimizer.minimize(problem)` is the short form of such a loop."""
    optimizer = hms.Optimizer(problem.bounds, objectives=2, algorithm=algorithm, population=POPULATION, seed=seed)
    tried = []
    for _ in range(BUDGET):
        candidate = optimizer.ask()
        optimizer.tell(candidate, problem(candidate.x))
        tried.append(candidate.x)
    return tried


def with_pymoo(seed: int) -> list:
    """The points that pymoo tries."""
    tried = []
    algorithm = NSGA2(pop_size=POPULATION)
    minimize(problem.to_pymoo(), algorithm, ("n_eval", BUDGET), seed=seed, callback=lambda now: tried.extend(now.off.get("X")))
    return tried[:BUDGET]


def with_optuna(seed: int) -> list:
    """The points that Optuna tries."""
    study = optuna.create_study(directions=["minimize"] * 2, sampler=optuna.samplers.TPESampler(seed=seed))
    study.optimize(problem.optuna_objective, n_trials=BUDGET)
    return [[trial.params[gene] for gene in problem.genes] for trial in study.trials]


optimizers = {
    "HMS NSGA-II": with_hms,
    "pymoo NSGA-II": with_pymoo,
    "Optuna TPE": with_optuna,
    "random": lambda seed: with_hms(seed, "random"),
}
searches = {name: [search(seed) for seed in range(REPETITIONS)] for name, search in optimizers.items()}

# %% [markdown]
# A front is measured by its **hypervolume**: the area that it dominates. Losses count as multiples of the default stack's, up to
# twice those, so the default alone has 1. Points that miss a constraint count nothing. The problem remembers its trials, so
# asking for the scores again simulates nothing.


# %%
def volume(scores: list[hms.Score], default: hms.Score) -> float:
    """The hypervolume of the feasible scores."""
    feasible = [score.objectives for score in scores if score.violation == 0]
    return hms.hypervolume([(loss / default.objectives[0], cpu / default.objectives[1]) for loss, cpu in feasible], [2, 2])


default = problem(problem.baseline)
scores = {name: [problem.evaluate(points) for points in repeated] for name, repeated in searches.items()}
curves = {name: [[volume(row[: n + 1], default) for n in range(BUDGET)] for row in rows] for name, rows in scores.items()}
ax = plots.convergence(curves, ylabel="hypervolume on the search seeds")

# %% [markdown]
# Lines are medians, and bands reach from quartile to quartile. What counts is how the fronts do on seeds that no optimizer saw:


# %%
def validated(points: list, found: list[hms.Score]) -> float:
    """The hypervolume of a search's front on the validation seeds."""
    feasible = sorted((score.objectives, n) for n, score in enumerate(found) if score.violation == 0)
    front = [points[n] for rank, (own, n) in enumerate(feasible) if all(own[1] < other[1] for other, _ in feasible[:rank])]
    default, *again = problem.evaluate([problem.baseline, *front], validation=True)
    return volume(again, default)


pl.DataFrame(
    {"optimizer": name} | statistics.t_interval(map(validated, searches[name], scores[name]))._asdict() for name in searches
)

# %% [markdown]
# What an optimizer has gained by fitting three seeds is gone here; more seeds in `search.toml` narrow that gap.
#
# Read the intervals before the means. Three repetitions of 40 evaluations show the method, and are too few to rank optimizers.
# Raise `BUDGET` and `REPETITIONS` for that.
