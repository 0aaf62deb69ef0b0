"""Prints the table of an ablation sweep as Markdown: `python ablation.py FOLDER`. Needs polars and scipy."""

import sys
from pathlib import Path

import polars as pl
from scipy import stats


def interval(pairs: pl.DataFrame) -> tuple[float, float, float]:
    """The mean of `more` with the ends of its 95 % interval (Student). One replicate of all scenarios is one observation."""
    means = pairs.group_by("replicate").agg(pl.col("more").mean())["more"].to_numpy()
    half = stats.t.ppf(0.975, len(means) - 1) * stats.sem(means)
    return means.mean(), means.mean() - half, means.mean() + half


def row(pairs: pl.DataFrame) -> str:
    """The row of one case, from its runs beside those of the default."""
    mean, low, high = interval(pairs)
    # The same failures give a slightly different rate if more requests are still open at the end.
    failures = (pairs["more"] / 1e6 * pairs["goodput_default"] * pairs["run_length"]).round()
    worse, better = (failures > 0).sum(), (failures < 0).sum()
    verdict = (
        "helps"
        if low > 0
        else "**harms**"
        if high < 0
        else "inconclusive"
        if worse or better
        else "no effect"
    )
    most = max(pairs.sort("scenario").partition_by("scenario"), key=lambda runs: interval(runs)[0])
    where = f"`{most['scenario'][0]}`" if verdict == "helps" else ""
    cells = [
        pairs["case"][0],
        f"{round(mean):,}",
        f"{round(low):,} to {round(high):,}",
        f"{worse}, {better}",
        verdict,
        where,
    ]
    return f"| {' | '.join(cells)} |"


def main(folder: Path) -> None:
    """Prints a row for each case, the most useful first."""
    runs = pl.read_parquet(folder / "runs.parquet")
    is_default = pl.col("case") == "default"
    pairs = runs.filter(~is_default).join(
        runs.filter(is_default), on=["scenario", "seed"], suffix="_default"
    )
    pairs = pairs.with_columns(more=1e6 * (pl.col("client_loss") - pl.col("client_loss_default")))
    print(
        "| without | more failures per million | 95 % interval | runs worse, better | effect | most in |"
    )
    print("|---|---|---|---|---|---|")
    for case in sorted(
        pairs.sort("case").partition_by("case"), key=lambda case: -interval(case)[0]
    ):
        print(row(case))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
