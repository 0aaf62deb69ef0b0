"""The methods that are compared. Each yields its best candidate so far, with the trials used.

Every rival begins with the baseline and with random candidates of a few changes. From values that
are all drawn at random, it would spend its trials on undoing timeouts of 10 ms.
"""

from __future__ import annotations

import logging
import math
import random
import tempfile
import warnings
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import fmean

import optuna

from testbed import Genome, Testbed

#: Seeds of a candidate without racing, and at most with it.
SEEDS, RACING_SEEDS = 6, 12
#: Random candidates at the start, and the most changes of each.
STARTS, CHANGES = 9, 6
#: The loss of a candidate that is not valid.
INVALID = 100.0

Progress = Iterator[tuple[int, Genome]]


def sparse(testbed: Testbed, rng: random.Random) -> Genome:
    genes = rng.sample(range(len(testbed.genes)), rng.randint(1, CHANGES))
    return {gene: rng.randrange(len(testbed.genes[gene].levels) - 1) for gene in genes}


def encode(testbed: Testbed, genome: Genome) -> dict[str, int]:
    return {f"g{at}": gene.levels.index(genome.get(at)) for at, gene in enumerate(testbed.genes)}


def decode(testbed: Testbed, values: dict[str, int]) -> Genome:
    levels = {at: gene.levels[values[f"g{at}"]] for at, gene in enumerate(testbed.genes)}
    return {at: level for at, level in levels.items() if level is not None}


def starts(testbed: Testbed, seed: int) -> list[dict[str, int]]:
    rng = random.Random(seed)
    genomes: list[Genome] = [{}, *(sparse(testbed, rng) for _ in range(STARTS))]
    return [encode(testbed, genome) for genome in genomes]


def hms(testbed: Testbed, seed: int, budget: int) -> Progress:
    yield from ((used, best) for used, [best] in testbed.search())


def random_search(testbed: Testbed, seed: int, budget: int) -> Progress:
    rng, used, least = random.Random(seed), 0, math.inf
    genome: Genome = {}
    while used < budget:
        losses = [testbed.loss(genome, index) for index in range(SEEDS)]
        valid = [loss for loss in losses if loss is not None]
        used += len(valid)
        if len(valid) == SEEDS and fmean(valid) < least:
            least = fmean(valid)
            yield used, genome
        genome = sparse(testbed, rng)


def distributions(testbed: Testbed) -> dict[str, optuna.distributions.BaseDistribution]:
    return {
        f"g{at}": optuna.distributions.IntDistribution(0, len(gene.levels) - 1)
        if gene.is_ordered
        else optuna.distributions.CategoricalDistribution(range(len(gene.levels)))
        for at, gene in enumerate(testbed.genes)
    }


def tpe(testbed: Testbed, seed: int, budget: int, *, prunes: bool) -> Progress:
    warnings.simplefilter("ignore", optuna.exceptions.ExperimentalWarning)
    optuna.logging.set_verbosity(optuna.logging.ERROR)
    pruner = optuna.pruners.WilcoxonPruner() if prunes else optuna.pruners.NopPruner()
    study = optuna.create_study(sampler=optuna.samplers.TPESampler(seed=seed), pruner=pruner)
    for values in starts(testbed, seed):
        study.enqueue_trial(values)
    space = distributions(testbed)
    rng, used, least = random.Random(seed), 0, math.inf
    seeds = RACING_SEEDS if prunes else SEEDS
    while used < budget:
        trial = study.ask(space)
        genome, losses = decode(testbed, trial.params), []
        for index in rng.sample(range(seeds), seeds):
            loss = testbed.loss(genome, index)
            if loss is None:
                break
            used += 1
            losses.append(loss)
            trial.report(loss, index)
            if trial.should_prune():
                break
        # Optuna advises to report the mean of a pruned trial, so that the sampler learns from it.
        mean = fmean(losses or [INVALID])
        is_complete = len(losses) == seeds
        study.tell(trial, mean if is_complete else max(mean, math.nextafter(least, math.inf)))
        if is_complete and mean < least:
            least = mean
            yield used, genome


def smac(testbed: Testbed, seed: int, budget: int) -> Progress:
    from ConfigSpace import Categorical, Configuration, ConfigurationSpace, Integer
    from smac import AlgorithmConfigurationFacade as Facade
    from smac import Scenario
    from smac.acquisition.maximizer import LocalAndSortedRandomSearch
    from smac.model.random_forest import RandomForest
    from smac.runhistory import TrialValue

    space, defaults = ConfigurationSpace(seed=seed), encode(testbed, {})
    for (name, default), gene in zip(defaults.items(), testbed.genes, strict=True):
        count = len(gene.levels)
        if gene.is_ordered:
            space.add(Integer(name, (0, count - 1), default=default))
        else:
            space.add(Categorical(name, list(range(count)), default=default))
    with tempfile.TemporaryDirectory() as folder:
        scenario = Scenario(
            space,
            deterministic=True,
            instances=[str(index) for index in range(RACING_SEEDS)],
            instance_features={str(index): [index] for index in range(RACING_SEEDS)},
            n_trials=10 * budget,
            seed=seed,
            output_directory=Path(folder),
        )
        first = [Configuration(space, values) for values in starts(testbed, seed)[1:]]
        design = Facade.get_initial_design(scenario, additional_configs=first)
        # With its defaults, every fit of the model costs more than a thousand trials.
        maximizer = LocalAndSortedRandomSearch(
            space, challengers=500, max_steps=10, local_search_iterations=3, seed=seed
        )
        # The facade's model, on one thread like everything else.
        model = RandomForest(
            space,
            n_trees=10,
            ratio_features=5 / 6,
            min_samples_split=3,
            min_samples_leaf=3,
            max_depth=20,
            bootstrapping=True,
            instance_features=scenario.instance_features,
            pca_components=4,
            seed=seed,
            n_jobs=1,
        )
        facade = Facade(
            scenario,
            lambda config, instance, seed: 0.0,
            model=model,
            initial_design=design,
            acquisition_maximizer=maximizer,
            logging_level=logging.ERROR,
        )
        used = 0
        while used < budget:
            asked = facade.ask()
            loss = testbed.loss(decode(testbed, dict(asked.config)), int(asked.instance))
            used += loss is not None
            facade.tell(asked, TrialValue(INVALID if loss is None else loss), save=False)
            yield used, decode(testbed, dict(facade.intensifier.get_incumbent()))


METHODS: dict[str, Callable[[Testbed, int, int], Progress]] = {
    "hms": hms,
    "tpe": partial(tpe, prunes=False),
    "tpe-wilcoxon": partial(tpe, prunes=True),
    "smac": smac,
    "random": random_search,
}
