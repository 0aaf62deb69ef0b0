"""The engine on Python's functions, and other optimizers on the simulator."""

import math
import pickle
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import optuna
import pytest
from pymoo.algorithms.moo.nsga2 import NSGA2
from pymoo.indicators.hv import HV
from pymoo.optimize import minimize

import hms


@pytest.mark.parametrize("algorithm", ["auto", "cma-es", "l-shade"])
def test_a_constrained_minimum_is_found_among_failures(algorithm: Any) -> None:
    optimizer = hms.Optimizer([(-5, 5)] * 3, algorithm=algorithm, budget=4000)
    optimizer.minimize(lambda x: math.nan if x[1] > 3 else hms.Score([x @ x], [1 - x[0]]))
    assert optimizer.front()[0][0] == pytest.approx([1, 0, 0], abs=0.05)


@pytest.mark.parametrize("algorithm", ["auto", "nsga2"])
def test_a_front_beats_random_search_and_does_not_depend_on_threads(algorithm: str) -> None:
    def front(algorithm: Any, executor: ThreadPoolExecutor | None = None) -> np.ndarray:
        optimizer = hms.Optimizer([(0, 1)] * 8, objectives=2, algorithm=algorithm, budget=2000)
        optimizer.minimize(lambda x: [x[0], 1 - x[0] + x[1:].sum()], executor=executor)
        return optimizer.front()[1]

    with ThreadPoolExecutor(3) as threads:
        found = front(algorithm, threads)
    assert np.array_equal(found, front(algorithm))
    assert hms.hypervolume(found, [1, 2]) == pytest.approx(HV(ref_point=[1, 2])(found))
    assert hms.hypervolume(found, [1, 2]) > 1.4 > hms.hypervolume(front("random"), [1, 2])


def test_wrong_calls_leave_the_optimizer_usable() -> None:
    with pytest.raises(hms.InputError, match="lower first"):
        hms.Optimizer([(1, 0)])
    with pytest.raises(hms.InputError, match="several objectives"):
        hms.Optimizer([(0, 1)], objectives=2, algorithm="cma-es")
    optimizer = hms.Optimizer([(0, 1)])
    assert optimizer.front()[0].shape == (0, 1)
    candidate = optimizer.ask()
    with pytest.raises(hms.InputError, match="2 values"):
        optimizer.tell(candidate, [1, 2])
    optimizer.tell(candidate, 1)
    with pytest.raises(hms.InputError, match="told already"):
        optimizer.tell(candidate, 1)


def test_a_score_is_the_mean_of_plain_runs() -> None:
    problem = hms.Problem("search.toml")
    point = [0.7] * len(problem.genes)
    runs = [hms.run("small.toml", seed=seed, set=problem.settings(point)) for seed in problem.seeds]
    assert problem(point).objectives == pytest.approx(
        [np.mean([run.objectives[name] for run in runs]) for name in problem.objectives]
    )
    assert problem.evaluate([point], validation=True) != [problem(point)]
    Path("stack.toml").write_text(problem.stack(point))
    assert hms.run("small.toml", seed=problem.seeds[0], stack="stack.toml").run_id == runs[0].run_id
    for wrong in (point[1:], [math.nan, *point[1:]]):
        with pytest.raises(hms.InputError, match="from 0 to 1"):
            problem(wrong)


def test_pymoo_and_optuna_get_the_scores_of_their_points() -> None:
    problem = hms.Problem("search.toml")
    for one in minimize(problem.to_pymoo(), NSGA2(pop_size=4), ("n_gen", 2), seed=1, save_history=True).pop:
        assert (list(one.F), list(one.G)) == problem(one.X)[:2]
    study = optuna.create_study(directions=["minimize"] * 2, sampler=optuna.samplers.TPESampler(seed=1))
    study.optimize(problem.optuna_objective, n_trials=3)
    for trial in study.trials:
        assert (trial.values, list(trial.constraints.values())) == problem(trial.params.values())[:2]


def test_a_pickled_problem_refuses_changed_files() -> None:
    pickled, scenario = pickle.dumps(hms.Problem("search.toml")), Path("small.toml")
    scenario.write_text(scenario.read_text().replace("50/s", "40/s"))
    with pytest.raises(hms.InputError, match="differs"):
        pickle.loads(pickled)
