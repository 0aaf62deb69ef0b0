"""Plans: conflicts, queries against DuckDB, and S3 against a mock on the loopback address."""

import io
import json
import shutil
import zipfile
from collections.abc import Callable, Iterator
from pathlib import Path

import duckdb
import polars as pl
import pytest
from conftest import command, files

import hms


def rewrite(plan: str, table: str, change: Callable[[pl.DataFrame], pl.DataFrame | bytes]) -> None:
    """Change a table of the first shard, with correct checksums, as a faulty machine would."""
    shard = min(Path(plan, "shards").iterdir())
    with zipfile.ZipFile(shard) as archive:
        entries = {name: archive.read(name) for name in archive.namelist()}
    changed = change(pl.read_parquet(entries[table]))
    if isinstance(changed, pl.DataFrame):
        changed.write_parquet(buffer := io.BytesIO())
        changed = buffer.getvalue()
    with zipfile.ZipFile(shard, "w") as archive:
        for name, content in (entries | {table: changed}).items():
            archive.writestr(name, content)


@pytest.fixture
def plan() -> hms.Plan:
    plan = hms.plan("grid.toml", "plan", batch=8)
    assert plan.run("2/2") == (1, 0, 8, 0)
    assert plan.missing() == [0, 2]
    plan.run()
    return plan


@pytest.mark.parametrize(("table", "column"), [("runs.parquet", "goodput"), ("incidents.parquet", "start_ns")])
def test_a_duplicate_that_differs_is_kept_apart(plan: hms.Plan, table: str, column: str) -> None:
    shutil.copytree("plan", "faulty")
    rewrite("faulty", table, lambda frame: frame.with_columns(pl.col(column) + 1))
    before = files("plan/shards")
    assert "plan/conflicts/00000000-" in command("merge plan faulty --out out", 6)
    assert files("plan/shards") == before
    assert len(files("plan/conflicts")) == 1
    command("status plan", 6)
    with pytest.raises(hms.ConflictError):
        plan.merge("out")
    with pytest.raises(hms.ConflictError):
        hms.Plan("faulty").run(audit=True)


def test_the_same_values_in_other_bytes_are_no_conflict(plan: hms.Plan) -> None:
    rewrite("plan", "runs.parquet", lambda frame: frame)
    assert plan.run(audit=True).confirmed == 3


@pytest.mark.parametrize("change", [pl.DataFrame.reverse, lambda frame: frame[1:], lambda _: b"PAR1 cut off"])
def test_other_rows_and_corrupt_parquet_are_refused(plan: hms.Plan, change: Callable[[pl.DataFrame], bytes]) -> None:
    rewrite("plan", "runs.parquet", change)
    with pytest.raises(hms.InputError, match=r"00000000-.*runs\.parquet"):
        plan.merge("out")


def test_queries_agree_with_duckdb(plan: hms.Plan) -> None:
    runs = plan.merge("out").table("runs").to_polars()
    runs.write_parquet("groups.parquet", row_group_size=3)
    sql = """select scenario, "case", replicate, count(*), count(goodput), avg(goodput), min(goodput), max(goodput)
             from runs where "stack.supervisor.backoff" < 0.5 and replicate != 1 group by all order by all"""
    expected = [pytest.approx(row) for row in duckdb.sql(sql).fetchall()]
    assert len(expected) == 4
    for source in ("plan", "out", "groups.parquet"):
        line = f"query {source} --where stack.supervisor.backoff<500ms --where replicate!=1 --by scenario,case,replicate"
        found = pl.read_csv(command(f"{line} --mean goodput,events --format csv").encode())
        assert found.filter(column="goodput").drop("column", "low", "high", "censored_rows").rows() == expected
    whole = json.loads(command("query plan --mean goodput --format jsonl"))
    assert (whole["mean"], whole["low"], whole["high"]) == pytest.approx(hms.statistics.t_interval(runs["goodput"]))
    assert command("query plan --table incidents --where kind=hang --where start_ns=8s --format csv") == "rows\n20\n"
    assert "did you mean `goodput`" in command("query plan --mean godput", 2)
    assert "holds text" in command("query plan --mean scenario", 2)


@pytest.fixture
def bucket(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    from http.client import HTTPConnection

    from moto.server import ThreadedMotoServer

    # With keys and an endpoint given, no client looks for credentials elsewhere.
    variables = {"ACCESS_KEY_ID": "test", "SECRET_ACCESS_KEY": "test", "REGION": "us-east-1"}
    for name, value in (variables | {"ALLOW_HTTP": "true", "EC2_METADATA_DISABLED": "true"}).items():
        monkeypatch.setenv(f"AWS_{name}", value)
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    _, port = server.get_host_and_port()
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{port}")
    connection = HTTPConnection("127.0.0.1", port)
    connection.request("PUT", "/bucket")
    assert connection.getresponse().status == 200
    yield
    server.stop()


def test_a_plan_in_s3_gives_the_bytes_of_a_plain_sweep(bucket: None) -> None:
    url = "s3://bucket/plans/grid"
    command(f"plan grid.toml --out {url} --batch 8")
    command(f"sweep {url} --slice 1/2")
    assert "1 of 3 batches" in command(f"status {url}", 5)
    assert hms.Plan(url).run().stored == 1
    assert hms.Plan(url).run(audit=True).confirmed == 3
    command(f"merge {url} --out merged")
    hms.sweep("grid.toml", "plain")
    assert files("merged") == files("plain")
    assert "other files" in command("plan grid.toml --out s3://bucket/plans", 2)
    assert "holds no plan" in command("status s3://bucket/other", 2)
    assert "s3://BUCKET" in command("status ftp://bucket/other", 2)
