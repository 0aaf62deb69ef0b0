"""The import of a system, and the check of its model."""

import json
from pathlib import Path

import pytest
from conftest import command

import hms


def write_traces(name: str, db_ms: int) -> None:
    """120 requests at 10/s, in which `web` takes 5 ms and calls `db`."""
    rows = ["trace_id,span_id,parent_id,service,name,start_ms,duration_ms"]
    for number in range(1, 121):
        start = 1_700_000_000_000 + 100 * number
        rows += [f"{number},1,,web,page,{start},{db_ms + 5}", f"{number},2,1,db,get,{start + 1},{db_ms}"]
    Path(name).write_text("\n".join(rows) + "\n")


def test_an_import_writes_the_files_of_the_command_and_checks_its_model() -> None:
    write_traces("spans.csv", 20)
    imported = hms.import_system("spans.csv", out=Path("module/my.toml"), sampling=0.5)
    printed = json.loads(command("import spans.csv --out command/my.toml --sampling 0.5 --json"))
    assert imported.scenario.read_bytes() == Path(printed["scenario"]).read_bytes()
    assert imported.stack.read_bytes() == Path(printed["stack"]).read_bytes()
    assert imported.services == ["web", "db"] and imported.notes["assumed"] == printed["assumed"]
    assert imported.check is not None and imported.check.verdict == "matches"
    assert imported.check.end_to_end == printed["check"]["end_to_end"]
    with pytest.raises(hms.InputError, match="exists"):
        hms.import_system("spans.csv", out="module/my.toml")


def test_a_check_finds_the_service_that_has_become_slower() -> None:
    write_traces("before.csv", 20)
    write_traces("after.csv", 60)
    scenario = hms.import_system("before.csv", out="my.toml").scenario
    check = hms.check(scenario, against="after.csv")
    assert check.verdict == "differs" and check.services["db"]["differs"] == ["p50", "p95"]
    check.save("check.png")
    assert Path("check.png").read_bytes()[1:4] == b"PNG"
    check.save("check.pdf")
    assert Path("check.pdf").read_bytes().startswith(b"%PDF-")
    with pytest.raises(hms.InputError, match="no such file"):
        hms.check(scenario, against=["missing.csv"])


def test_a_review_finds_the_line_of_a_harmful_change_until_it_is_accepted() -> None:
    settings = "backend web\n  mode http\n  timeout server 5s\n  server one 127.0.0.1:9001\n"
    Path("haproxy.cfg").write_text(settings)
    hms.import_system("haproxy.cfg", out="my.toml")
    Path("haproxy.cfg").write_text(settings.replace("5s", "10ms"))
    review = hms.review("my.toml", "haproxy.cfg")
    assert review.verdict == "harm"
    assert "haproxy.cfg:3" in review.markdown
    ids = [change["id"] for change in review.changes]
    assert hms.review("my.toml", "haproxy.cfg", accept=ids).verdict == "unchanged"
    with pytest.raises(hms.InputError, match="missing"):
        hms.review("my.toml", "missing")
