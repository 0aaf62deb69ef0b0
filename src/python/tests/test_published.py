"""With `as_published`, the algorithms do as well as pymoo's at equal evaluations."""

import json
from pathlib import Path

import numpy as np
import polars as pl
import pytest
from conftest import command
from pymoo.algorithms.moo.nsga2 import NSGA2
from pymoo.algorithms.moo.spea2 import SPEA2
from pymoo.algorithms.soo.nonconvex.cmaes import CMAES
from pymoo.core.problem import Problem
from pymoo.indicators.hv import HV
from pymoo.optimize import minimize
from scipy.stats import mannwhitneyu

SEEDS = range(1, 12)
POPULATION = 20
GENERATIONS = 20
NAMES = ["a", "b", "c", "d", "e", "f"]
REFERENCE = [1.1, 2.0]

#: Each figure is an expression that both Rhai and numpy read. ZDT1 and ZDT2 are of Zitzler, Deb and Thiele (2000).
G = "(1.0 + 1.8 * (b + c + d + e + f))"
PROBLEMS = {
    "zdt1": ["a", f"{G} * (1.0 - sqrt(a / {G}))"],
    "zdt2": ["a", f"{G} * (1.0 - a * a / ({G} * {G}))"],
    "sphere": [" + ".join(f"({name} - 0.6) * ({name} - 0.6)" for name in NAMES)],
    "ellipsoid": [" + ".join(f"{3.0**at} * ({name} - 0.6) * ({name} - 0.6)" for at, name in enumerate(NAMES))],
}
SCENARIO = """version = 1
name = "tiny"
run = { duration = "2s", running = true }
cluster = { nodes = 1 }
service = [{ name = "api" }]
load = [{ name = "users", service = "api", arrivals = { kind = "regular", rate = "1/s" } }]
"""
CAMPAIGN = """version = 1
scenarios = ["tiny.toml"]
stack = "known.toml"
presets = []
genes = ["script"]
objectives = {objectives}
seeds = {{ root = {seed}, first = 1, validation = 2, held_out = 7 }}
search = {{ algorithm = "{algorithm}", as_published = true, population = {population}, generations = {generations} }}
"""


class Known(Problem):
    """A problem that keeps its evaluations. Its variables have the thousand steps of a campaign's."""

    def __init__(self, figures: list[str]) -> None:
        super().__init__(n_var=len(NAMES), n_obj=len(figures), xl=0.0, xu=1.0)
        self.figures, self.seen = figures, []

    def _evaluate(self, x: np.ndarray, out: dict[str, np.ndarray], *_: object, **__: object) -> None:
        names = dict(zip(NAMES, np.round(x, 3).T, strict=True))
        out["F"] = np.column_stack([eval(figure, {"sqrt": np.sqrt}, names) for figure in self.figures])
        self.seen.extend(out["F"])


def quality(losses: np.ndarray) -> float:
    return HV(ref_point=np.array(REFERENCE))(losses) if losses.shape[1] > 1 else losses.min()


def of_pymoo(algorithm: str, figures: list[str], seed: int) -> float:
    start = np.random.default_rng(seed).random(len(NAMES))
    method = {
        "nsga2": lambda: NSGA2(pop_size=POPULATION, eliminate_duplicates=False),
        "spea2": lambda: SPEA2(pop_size=POPULATION, eliminate_duplicates=False),
        "cma-es": lambda: CMAES(x0=start, sigma=0.3, pop_size=POPULATION),
    }[algorithm]()
    problem = Known(figures)
    minimize(problem, method, ("n_eval", POPULATION * GENERATIONS), seed=seed)
    return quality(np.array(problem.seen[: POPULATION * GENERATIONS]))


def of_hms(algorithm: str, figures: list[str], seed: int) -> float:
    # The baseline is far from the optimum, and no evaluation of the algorithm.
    script = [f'const {name} = parameter(1.0, 0.0, 1.0, "A variable.");' for name in NAMES]
    script += [f'const y{at} = figure("An objective.");' for at in range(len(figures))]
    script += ["fn admit(request) {", *(f"record(y{at}, {figure});" for at, figure in enumerate(figures)), "true }"]
    objectives = [f"script.y{at}" for at in range(len(figures))]
    keys = {"algorithm": algorithm, "population": POPULATION, "generations": GENERATIONS, "seed": seed}
    Path("known.rhai").write_text("\n".join(script))
    Path("known.toml").write_text('extends = "off"\nscript.file = "known.rhai"')
    Path("tiny.toml").write_text(SCENARIO)
    Path("study.toml").write_text(CAMPAIGN.format(objectives=json.dumps(objectives), **keys))
    command(f"evolve study.toml --out out-{seed}")

    history = pl.read_parquet(f"out-{seed}/history.parquet")[1:]
    assert 0.8 <= len(history) / (POPULATION * GENERATIONS) <= 1
    return quality(history.select(objectives).to_numpy())


@pytest.mark.parametrize(
    ("algorithm", "problem"),
    [
        ("nsga2", "zdt1"),
        ("nsga2", "zdt2"),
        ("spea2", "zdt1"),
        ("spea2", "zdt2"),
        ("cma-es", "sphere"),
        ("cma-es", "ellipsoid"),
    ],
)
def test_an_algorithm_agrees_with_pymoo_within_the_spread_of_eleven_seeds(algorithm: str, problem: str) -> None:
    ours, theirs = ([run(algorithm, PROBLEMS[problem], seed) for seed in SEEDS] for run in (of_hms, of_pymoo))

    assert min(theirs) <= np.median(ours) <= max(theirs)
    assert min(ours) <= np.median(theirs) <= max(ours)
    assert mannwhitneyu(ours, theirs).pvalue > 0.01
