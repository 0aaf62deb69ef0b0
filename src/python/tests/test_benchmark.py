"""The search benchmark for other optimizers, and the charts of a search."""

import json

import polars as pl
import pytest
from conftest import command

import hms
from hms import plots


def test_no_trial_counts_twice_and_those_of_the_baseline_count_too() -> None:
    problem = hms.Benchmark("gossip-v1")
    assert len(hms.Benchmark.problems()) == 30
    assert (problem.usual_cases, hms.Benchmark("nginx-v1").usual_cases) == (10, 30)
    names = [gene.name for gene in problem.genes]
    sooner = {names.index("placement.patience"): 0}
    assert problem.measure({}, [0, 1]) == (1, 0)
    assert problem.measure(sooner, range(4)).loss < 1
    assert problem.trials == 8
    problem.measure(sooner, [1, 2])
    judged = problem.judge(sooner)
    assert problem.trials == 8
    assert judged.feasible and judged.loss == pytest.approx(judged.value / judged.baseline)
    rows = json.loads(command("bench search gossip-v1 --algorithm checklist --repetitions 1 --json"))["rows"]
    assert rows[0]["baseline"] == judged.baseline


def test_the_best_candidate_of_a_rival_is_repaired_at_the_gate_before_it_is_judged() -> None:
    problem = hms.Benchmark("calls-v2", trials=100)
    assert (problem.budget, hms.Benchmark("nginx-v1", trials=None).budget) == (100, 2000)
    position, gene = next((at, gene) for at, gene in enumerate(problem.genes) if gene.name == "web → prices: timeout")
    hasty = {position: [value.text for value in gene.values].index("150 ms")}
    answer = problem.answer(hasty)
    assert answer.loss < 1 and "web → prices: timeout" in answer.advice and "150 ms" not in answer.advice
    assert answer.trials_used > 100


def test_a_rival_sees_the_prices_and_the_hazards_that_the_gate_has_found() -> None:
    problem = hms.Benchmark("calls-v2", trials=100)
    position, gene = next((at, gene) for at, gene in enumerate(problem.genes) if gene.name == "web → prices: timeout")
    hasty = {position: [value.text for value in gene.values].index("150 ms")}
    cases = range(problem.usual_cases)
    before = problem.measure(hasty, cases, other_conditions=True)
    assert before.violation == 0 and 0.01 < problem.measure(hasty, cases, priced=True).loss - before.loss < 0.05

    trials = problem.trials
    repaired = problem.gate(hasty)
    assert problem.measure(hasty, cases, other_conditions=True).violation > 0 and problem.trials == trials
    after = problem.measure(repaired, cases, other_conditions=True)
    assert repaired != hasty and after.violation == 0 and after.loss < 1
    assert problem.answer(hasty).loss < 1


def test_what_is_not_valid_is_refused_and_can_be_repaired() -> None:
    problem = hms.Benchmark("gossip-v1")
    assert problem.repair({0: 0, 999: 0}) == {0: 0}
    with pytest.raises(hms.InputError, match="not valid"):
        problem.measure({0: 999}, [0])
    with pytest.raises(hms.InputError, match="from 0 to 29"):
        problem.measure({}, [30])
    with pytest.raises(hms.InputError, match="name one of stalls-v2"):
        hms.Benchmark("stalls")


def test_the_chart_of_a_search_ends_at_the_figure_of_its_verdict() -> None:
    command("evolve small.toml --from istio --trials 100 --no-stress --out out")
    results = hms.Results("out")
    verdict = results.table("verdict").to_polars()
    held_out = verdict.filter(pl.col("sample") == "held_out", pl.col("condition") == "scenario")
    figure = held_out.filter(pl.col("figure") == held_out["figure"][0]).row(-1, named=True)
    drawn = plots.chart(results.charts()["convergence"]).lines[-1].get_ydata()
    yours = held_out.filter(pl.col("figure") == figure["figure"], pl.col("stack") == "baseline")
    assert list(drawn) == pytest.approx([100 * figure["value"] / yours["value"][0]])
