"""Our statistics against scipy's, or against their definition where scipy has none."""

from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
from pytest import approx
from scipy import stats

from hms import InputError, statistics


def sample(count: int, seed: int = 1) -> np.ndarray:
    return np.random.default_rng(seed).lognormal(sigma=0.7, size=count)


def half_width(deviation: float, count: int) -> float:
    return stats.t.ppf(0.975, count - 1) * deviation / count**0.5


@pytest.mark.parametrize("count", [2, 9, 60, 5000])
def test_intervals_of_means_and_quantiles(count: int) -> None:
    values = sample(count)
    assert statistics.t_interval(values, 0.9)[1:] == approx(stats.ttest_1samp(values, 0).confidence_interval(0.9))
    for share in (0.1, 0.5, 0.99):
        low, high = stats.quantile_test(values, p=share).confidence_interval()
        expected = np.quantile(values, share, method="inverted_cdf"), np.fmax(low, -np.inf), np.fmin(high, np.inf)
        assert statistics.quantile_interval(values, share) == expected


def test_bootstrap() -> None:
    expected = stats.bootstrap([sample(30)], np.mean, n_resamples=50_000, rng=1).confidence_interval
    ends = np.mean([statistics.bootstrap_interval(sample(30), seed=seed)[1:] for seed in range(10)], axis=0)
    assert ends == approx(expected, rel=0.01)


@pytest.mark.parametrize("count", [10, 80])
def test_paired_tests_and_effect_sizes(count: int) -> None:
    first, second = sample(count), sample(count, 2) + 0.1
    t = stats.ttest_rel(second, first)
    assert statistics.paired_test(first, second, "t") == approx(t.pvalue)
    assert statistics.effect_size(first, second) == approx(t.statistic / count**0.5)
    assert statistics.paired_test(first, second, "wilcoxon") == approx(stats.wilcoxon(first, second, correction=True).pvalue)
    flips = stats.permutation_test([second - first], np.mean, permutation_type="samples", rng=1)
    assert statistics.paired_test(first, second) == approx(flips.pvalue, abs=1e-12 if count == 10 else 0.02)
    first, second = first.round(), second.round()
    assert statistics.superiority(first, second) == approx(stats.mannwhitneyu(second, first).statistic / count**2)


def test_holm() -> None:
    assert statistics.holm([0.04, 0.01, 0.03, 0.5]) == approx([0.09, 0.04, 0.09, 0.5])


def test_warmup() -> None:
    series = sample(1000) + 20 * np.exp(-np.arange(1000) / 30)
    means = series.reshape(-1, 5).mean(axis=1)
    assert statistics.warmup(series) == 5 * np.argmin([means[cut:].var() / (200 - cut) for cut in range(101)]) > 50
    assert statistics.warmup(range(100)) is None
    assert statistics.warmup([1] * 100) == 0


@pytest.mark.parametrize("wanted", [2, 0.3, 0.01])
def test_sample_size(wanted: float) -> None:
    count = statistics.sample_size(1, wanted)
    assert half_width(1, count) <= wanted < half_width(1, count - 1)


def test_replicates_end_in_the_order_of_their_seeds() -> None:
    values = sample(1001)
    count = next(count for count in range(10, 1000) if half_width(values[1 : count + 1].std(ddof=1), count) <= 0.15)
    found = statistics.replicate(values.item, 0.15)
    assert (len(found.values), found.reached) == (count, True)
    with ThreadPoolExecutor(3) as threads:
        assert statistics.replicate(values.item, 0.15, executor=threads) == found
    assert not statistics.replicate(values.item, 0.15, most=count - 1).reached


@pytest.mark.parametrize("arguments", [([1, None],), ([1, np.nan],), ([1],), ([1, 2], 95)])
def test_what_has_no_interval_is_refused(arguments: tuple) -> None:
    with pytest.raises(InputError):
        statistics.t_interval(*arguments)
