"""Other optimizers on the benchmark.

All begin with the baseline and with random candidates of a few changes. They minimize the loss with
its prices. A candidate becomes the best only if it keeps the limits in all conditions, and passes the
hazards that the gate has found halfway. All that is as in HMS's own search, whose last stages follow.
"""

from __future__ import annotations

import logging
import random
import tempfile
import warnings
from collections.abc import Callable, Generator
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
#: Candidates with their losses.
History = list[tuple[Changes, float]]
#: Yields a candidate, and is sent its loss.
Proposals = Generator[Changes, float, None]
#: Begins to propose candidates, and knows some already.
Rival = Callable[[hms.Benchmark, random.Random, History], Proposals]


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

    def __init__(self, problem: hms.Benchmark, rng: random.Random) -> None:
        self.problem = problem
        self.rng = rng
        self.cases = range(problem.usual_cases)
        #: Each has been the best in its time.
        self.bests: list[Changes] = [{}]
        self.least = 1.0
        self.history: History = []

    def is_behind(self, changes: Changes, cases: list[int]) -> float | None:
        """By how much a candidate is behind the best in some cases; None if it may go on."""
        pair = (changes, self.bests[-1])
        own, best = (self.problem.measure(side, cases, priced=True) for side in pair)
        if own.loss < best.loss:
            return None

        # A tie but for the prices says nothing while the best fails in none of these cases.
        is_tie = len({self.problem.measure(side, cases).loss for side in pair}) == 1
        return None if is_tie and len(cases) < LOOKS[1] else own.loss - best.loss + own.violation

    def enter(self, changes: Changes) -> float:
        """Races a candidate, and returns an estimate of its loss with its violation."""
        order = self.rng.sample(self.cases, len(self.cases))
        for count in (*LOOKS, len(order)):
            behind = self.is_behind(changes, order[:count])
            if behind is not None:
                return min(self.least + behind, LOSS_MAX)
        return self.challenge(changes)

    def challenge(self, changes: Changes) -> float:
        """Runs a candidate in all cases and conditions. Returns its loss with its violation."""
        own = self.problem.measure(changes, self.cases, other_conditions=True, priced=True)
        if own.violation > 0:
            return min(max(own.loss, self.least) + own.violation, LOSS_MAX)
        if own.loss < self.least:
            self.bests.append(changes)
            self.least = own.loss
        return own.loss

    def run(self, proposals: Proposals, until: int) -> None:
        """Races the proposals until the problem has taken so many trials."""
        changes = next(proposals)
        for _ in range(PROPOSALS_PER_TRIAL * until):
            loss = self.enter(changes)
            self.history.append((changes, loss))
            if self.problem.trials >= until:
                break
            changes = proposals.send(loss)
        proposals.close()

    def meet_gate(self) -> None:
        """Shows the best to the gate. If that rejects it, the losses that may hide harm are replaced."""
        repaired = self.problem.gate(self.bests[-1])
        if repaired == self.bests[-1]:
            return

        earlier, self.bests, self.least = self.bests, [{}], 1.0
        anew = [(changes, self.challenge(changes)) for changes in [repaired, *earlier]]
        self.history = [known for known in self.history if known[1] > self.least]
        self.history = [known for known in self.history if known[0] not in earlier] + anew


def optimize(problem: hms.Benchmark, rival: Rival, seed: int) -> Changes:
    """The best candidate that a rival finds within the problem's budget."""
    rng = random.Random(seed)
    race = Race(problem, rng)
    race.run(rival(problem, rng, []), problem.budget // 2)
    race.meet_gate()
    race.run(rival(problem, rng, race.history), problem.budget)
    return race.bests[-1]


def starts(problem: hms.Benchmark, rng: random.Random, known: History) -> list[Changes]:
    """The first candidates of a rival that knows none yet."""
    return [] if known else [{}, *(few_changes(problem, rng) for _ in range(STARTS))]


def random_search(problem: hms.Benchmark, rng: random.Random, known: History) -> Proposals:
    while True:
        yield few_changes(problem, rng)


def tpe(problem: hms.Benchmark, rng: random.Random, known: History) -> Proposals:
    warnings.simplefilter("ignore", optuna.exceptions.ExperimentalWarning)
    optuna.logging.set_verbosity(optuna.logging.ERROR)
    study = optuna.create_study(sampler=optuna.samplers.TPESampler(seed=rng.getrandbits(31)))
    space: dict[str, optuna.distributions.BaseDistribution] = {}
    for at, gene in enumerate(problem.genes):
        if is_ordered(gene):
            space[f"g{at}"] = optuna.distributions.IntDistribution(0, len(gene.values))
        else:
            space[f"g{at}"] = optuna.distributions.CategoricalDistribution(range(len(levels(gene))))

    for changes, loss in known:
        point = encode(problem, changes)
        study.add_trial(optuna.trial.create_trial(params=point, distributions=space, value=loss))
    for changes in starts(problem, rng, known):
        study.enqueue_trial(encode(problem, changes))

    while True:
        trial = study.ask(space)
        study.tell(trial, (yield decode(problem, trial.params)))


def smac(problem: hms.Benchmark, rng: random.Random, known: History) -> Proposals:
    """SMAC3 proposes the candidates, and they run the same race as those of the others."""
    from ConfigSpace import Categorical, Configuration, ConfigurationSpace, Integer
    from smac import AlgorithmConfigurationFacade as Facade
    from smac import Scenario
    from smac.acquisition.maximizer import LocalAndSortedRandomSearch
    from smac.runhistory import TrialInfo, TrialValue

    seed = rng.getrandbits(31)
    space = ConfigurationSpace(seed=seed)
    for (name, default), gene in zip(encode(problem, {}).items(), problem.genes, strict=True):
        if is_ordered(gene):
            space.add(Integer(name, (0, len(gene.values)), default=default))
        else:
            space.add(Categorical(name, list(range(len(levels(gene)))), default=default))
    first = [Configuration(space, encode(problem, start)) for start in starts(problem, rng, known)]

    with tempfile.TemporaryDirectory() as folder:
        scenario = Scenario(
            space,
            deterministic=True,
            n_trials=2 * PROPOSALS_PER_TRIAL * problem.budget,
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
            initial_design=Facade.get_initial_design(scenario, additional_configs=first),
            # With the defaults of these two, the model takes many times as long as the trials.
            acquisition_maximizer=LocalAndSortedRandomSearch(
                space, challengers=100, max_steps=3, local_search_iterations=3, seed=seed
            ),
            config_selector=Facade.get_config_selector(scenario, retrain_after=16),
            logging_level=logging.ERROR,
        )

        for changes, loss in known:
            told = TrialInfo(Configuration(space, encode(problem, changes)), seed=seed)
            facade.tell(told, TrialValue(loss), save=False)
        while True:
            asked = facade.ask()
            loss = yield decode(problem, dict(asked.config))
            facade.tell(asked, TrialValue(loss), save=False)


RIVALS: dict[str, Rival] = {"random-search": random_search, "optuna-tpe": tpe, "smac3": smac}
