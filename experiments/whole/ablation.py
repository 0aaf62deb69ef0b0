"""Prints the table of an ablation sweep as Markdown: `python ablation.py FOLDER`. Needs polars and scipy."""

import sys
from pathlib import Path

import polars as pl
from scipy import stats


def difference(pairs: pl.DataFrame, objective: str) -> tuple[float, float]:
    """Mean difference to the default over the scenarios, and half of its 95 % interval (Welch and Satterthwaite)."""
    change = pl.col(objective) - pl.col(f"{objective}_default")
    worlds = pairs.group_by("scenario").agg(mean=change.mean(), variance=change.var() / pl.len(), seeds=pl.len())
    mean, variance = float(worlds["mean"].sum()) / len(worlds), float(worlds["variance"].sum())
    if variance == 0:
        return mean, 0
    freedom = variance**2 / float((worlds["variance"] ** 2 / (worlds["seeds"] - 1)).sum())
    return mean, float(stats.t.ppf(0.975, freedom)) * variance**0.5 / len(worlds)


def row(pairs: pl.DataFrame) -> str:
    """The row of one component, from its runs beside those of the default."""
    mean, half = (1e6 * value for value in difference(pairs, "client_loss"))
    change = pairs["client_loss"] - pairs["client_loss_default"]
    worse, better = (change > 0).sum(), (change < 0).sum()
    verdict = "helps" if mean > half else "**harms**" if mean < -half else "not shown" if worse or better else "no effect"
    interval = f"{round(mean - half):,} to {round(mean + half):,}"
    return f"| `{pairs['case'][0]}` | {round(mean):,} | {interval} | {worse}, {better} | {verdict} |"


def main(folder: Path) -> None:
    """Prints a row for each case, the most useful component first."""
    runs = pl.read_parquet(folder / "runs.parquet")
    is_default = pl.col("case") == "default"
    pairs = runs.filter(~is_default).join(runs.filter(is_default), on=["scenario", "seed"], suffix="_default")
    print("| without | more lost per million requests | 95 % interval | runs worse, better | the component |")
    print("|---|---|---|---|---|")
    for case in sorted(pairs.sort("case").partition_by("case"), key=lambda case: -difference(case, "client_loss")[0]):
        print(row(case))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
