"""The export of a search's changes."""

import dataclasses
import json
from pathlib import Path

import pytest
from conftest import command

import hms

HAPROXY = "defaults\n  mode http\n  timeout server 1s\nbackend store\n  server one 127.0.0.1:1\n  server two 127.0.0.1:2\n"
ERRORS = '[[fault]]\nkind = "errors"\nat = "3s"\nshare = 0.1\ntarget = { service = "store" }\n'


def test_an_export_gives_the_diff_and_the_verdict_of_the_command() -> None:
    Path("haproxy.cfg").write_text(HAPROXY)
    command("import haproxy.cfg --out my.toml --no-faults")
    reads = Path("my.toml").read_text().replace("idempotent = false", "idempotent = true")
    Path("my.toml").write_text(reads.split("[[slo]]")[0] + ERRORS)
    command("evolve my.toml --out evolved --set run.duration=10s --set run.warmup=3s --trials 100")
    exported = hms.export("evolved", to="haproxy", patch="haproxy.cfg", out=Path("changes.diff"))
    assert dataclasses.asdict(exported) == json.loads(command("export evolved --to haproxy --patch haproxy.cfg --json"))
    assert exported.verdict == "confirmed" and "retry-on" in exported.text
    assert Path("changes.diff").read_text() == exported.text and Path("haproxy.cfg").read_text() == HAPROXY


def test_a_wrong_folder_or_system_is_an_input_error() -> None:
    with pytest.raises(hms.InputError, match="does not exist"):
        hms.export("nowhere", to="nginx")
    with pytest.raises(hms.InputError, match="there is no system `apache`"):
        hms.export("nowhere", to="apache")
