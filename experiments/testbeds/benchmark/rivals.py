"""Other optimizers on the benchmark. Each yields its best candidate so far, with the trials used.

All begin with the baseline and with random candidates of a few changes, and none pays for a change.
A candidate becomes the best only if it keeps the limits in all conditions, as in HMS's own search.
The last one then meets HMS's gate and verdict.
"""

from __future__ import annotations

import logging
import random
import tempfile
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path

import hms
import optuna
from hms.benchmark import Gene

#: Random candidates at the start, and the most changes of each.
STARTS = 9
CHANGES_MAX = 6
#: A race looks after so many cases, and after all.
LOOKS = (2, 4, 8)
#: Known candidates take no trial, so a method that proposes no other has to be stopped.
PROPOSALS_PER_TRIAL = 3
#: A worse loss tells a model no more.
LOSS_MAX = 3.0

Changes = dict[int, int]
Progress = Iterator[tuple[int, Changes]]


def levels(gene: Gene) -> list[int | None]:
    """The positions of a gene's values in their order, with None for the baseline's."""
    positions: list[int | None] = list(range(len(gene.values)))
    today = gene.baseline.number
    # A limit that is not set acts like a very high one.
    lower = [today is None or (value.number or 0) < today for value in gene.values]
    positions.insert(sum(lower), None)
    return positions


def is_ordered(gene: Gene) -> bool:
    return len(gene.values) > 1 and all(value.number is not None for value in gene.values)


def encode(problem: hms.Benchmark, changes: Changes) -> dict[str, int]:
    return {f"g{at}": levels(gene).index(changes.get(at)) for at, gene in enumerate(problem.genes)}


def decode(problem: hms.Benchmark, point: dict[str, int]) -> Changes:
    chosen = {at: levels(gene)[point[f"g{at}"]] for at, gene in enumerate(problem.genes)}
    return problem.repair({at: value for at, value in chosen.items() if value is not None})


def few_changes(problem: hms.Benchmark, rng: random.Random) -> Changes:
    genes = rng.sample(range(len(problem.genes)), rng.randint(1, CHANGES_MAX))
    return problem.repair({gene: rng.randrange(len(problem.genes[gene].values)) for gene in genes})


class Race:
    """The best candidate so far. Another runs more and more cases while it is ahead of it."""

    def __init__(self, problem: hms.Benchmark, seed: int) -> None:
        self.problem = problem
        self.rng = random.Random(seed)
        self.cases = range(problem.usual_cases)
        self.best: Changes = {}
        self.least = problem.measure({}, self.cases).loss

    def enter(self, changes: Changes) -> float:
        """Races a candidate, and returns an estimate of its loss with its violation."""
        order = self.rng.sample(self.cases, len(self.cases))
        for count in (*LOOKS, len(order)):
            own = self.problem.measure(changes, order[:count])
            behind = own.loss - self.problem.measure(self.best, order[:count]).loss
            # A tie says nothing while the best fails in none of these cases.
            if behind > 0 or (behind == 0 and count >= LOOKS[1]):
                return min(self.least + behind + own.violation, LOSS_MAX)
        own = self.problem.measure(changes, self.cases, other_conditions=True)
        if own.violation > 0:
            return min(max(own.loss, self.least) + own.violation, LOSS_MAX)
        if own.loss < self.least:
            self.best = changes
            self.least = own.loss
        return own.loss


def rounds(problem: hms.Benchmark, budget: int) -> Iterator[int]:
    for number in range(PROPOSALS_PER_TRIAL * budget):
        if problem.trials < budget:
            yield number


def random_search(problem: hms.Benchmark, seed: int, budget: int) -> Progress:
    race = Race(problem, seed)
    for _ in rounds(problem, budget):
        race.enter(few_changes(problem, race.rng))
        yield problem.trials, race.best


def tpe(problem: hms.Benchmark, seed: int, budget: int) -> Progress:
    warnings.simplefilter("ignore", optuna.exceptions.ExperimentalWarning)
    optuna.logging.set_verbosity(optuna.logging.ERROR)
    race = Race(problem, seed)
    study = optuna.create_study(sampler=optuna.samplers.TPESampler(seed=seed))
    space: dict[str, optuna.distributions.BaseDistribution] = {}
    for at, gene in enumerate(problem.genes):
        if is_ordered(gene):
            space[f"g{at}"] = optuna.distributions.IntDistribution(0, len(gene.values))
        else:
            space[f"g{at}"] = optuna.distributions.CategoricalDistribution(range(len(levels(gene))))
    for changes in [{}, *(few_changes(problem, race.rng) for _ in range(STARTS))]:
        study.enqueue_trial(encode(problem, changes))
    for _ in rounds(problem, budget):
        trial = study.ask(space)
        study.tell(trial, race.enter(decode(problem, trial.params)))
        yield problem.trials, race.best


def smac(problem: hms.Benchmark, seed: int, budget: int) -> Progress:
    """SMAC3 proposes the candidates, and they run the same race as those of the others."""
    from ConfigSpace import Categorical, Configuration, ConfigurationSpace, Integer
    from smac import AlgorithmConfigurationFacade as Facade
    from smac import Scenario
    from smac.acquisition.maximizer import LocalAndSortedRandomSearch
    from smac.runhistory import TrialValue

    race = Race(problem, seed)
    space = ConfigurationSpace(seed=seed)
    for (name, default), gene in zip(encode(problem, {}).items(), problem.genes, strict=True):
        if is_ordered(gene):
            space.add(Integer(name, (0, len(gene.values)), default=default))
        else:
            space.add(Categorical(name, list(range(len(levels(gene)))), default=default))
    starts = [encode(problem, few_changes(problem, race.rng)) for _ in range(STARTS)]
    with tempfile.TemporaryDirectory() as folder:
        scenario = Scenario(
            space,
            deterministic=True,
            n_trials=PROPOSALS_PER_TRIAL * budget,
            seed=seed,
            output_directory=Path(folder),
        )
        model = Facade.get_model(scenario)
        # Runs are parallel already, and the facade has no argument for this.
        model._rf_opts["n_jobs"] = 1
        facade = Facade(
            scenario,
            lambda config, seed: 0.0,
            model=model,
            initial_design=Facade.get_initial_design(
                scenario, additional_configs=[Configuration(space, point) for point in starts]
            ),
            # With the defaults of these two, the model takes many times as long as the trials.
            acquisition_maximizer=LocalAndSortedRandomSearch(
                space, challengers=100, max_steps=3, local_search_iterations=3, seed=seed
            ),
            config_selector=Facade.get_config_selector(scenario, retrain_after=16),
            logging_level=logging.ERROR,
        )
        for _ in rounds(problem, budget):
            asked = facade.ask()
            loss = race.enter(decode(problem, dict(asked.config)))
            facade.tell(asked, TrialValue(loss), save=False)
            yield problem.trials, race.best


RIVALS: dict[str, Callable[[hms.Benchmark, int, int], Progress]] = {
    "random-search": random_search,
    "optuna-tpe": tpe,
    "smac3": smac,
}
