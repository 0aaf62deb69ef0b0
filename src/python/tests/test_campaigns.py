"""Sweeps and searches: the command's results, its errors as exceptions, and Ctrl-C."""

import _thread
import signal
import threading
import time
from pathlib import Path

import pytest
from conftest import command, files

import hms


def edit(file: str, more: str) -> None:
    Path(file).write_text(Path(file).read_text() + more)


def interrupt_once_there_is(path: str) -> None:
    def wait() -> None:
        while not Path(path).exists():
            time.sleep(0.01)
        _thread.interrupt_main()

    # A process that a shell starts in the background ignores the signal.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    threading.Thread(target=wait, daemon=True).start()


def test_a_sweep_writes_the_files_of_the_command() -> None:
    command("sweep grid.toml --out theirs")
    assert len(hms.sweep("grid.toml", "ours", jobs=1).table("runs")) == 20
    assert files("ours") == files("theirs")


def test_failed_trials_are_a_warning() -> None:
    edit("grid.toml", '[set]\n"scenario.run.events_max" = 1000\n')
    with pytest.warns(UserWarning, match="20 of 20 runs failed"):
        hms.sweep("grid.toml", "out")


def test_an_interrupted_sweep_is_continued() -> None:
    Path("long.toml").write_text(Path("grid.toml").read_text().replace("replicates = 5", "replicates = 50"))
    interrupt_once_there_is("out/campaign.json")
    with pytest.raises(KeyboardInterrupt):
        hms.sweep("long.toml", "out", jobs=1)
    assert len(hms.sweep("long.toml", "out").table("runs")) == 200


def test_an_interrupted_search_is_continued() -> None:
    edit("search.toml", "held_out = 3\n[search]\npopulation = 6\ngenerations = 2\n")
    interrupt_once_there_is("out/cells.bin")
    with pytest.raises(KeyboardInterrupt):
        hms.evolve("search.toml", "out", jobs=1)
    assert not Path("out/report.md").exists()
    assert len(hms.evolve("search.toml", "out").table("front")) > 0


def test_wrong_input_is_explained() -> None:
    with pytest.raises(hms.InputError, match="neither a file nor a built-in"):
        hms.sweep("no-such-campaign", "out")
    with pytest.raises(hms.InputError, match="holds no search"):
        hms.evolve("search.toml", ".")
    hms.plan("grid.toml", "plan")
    with pytest.raises(hms.InputError, match="is a plan"):
        hms.sweep("plan", "out")


def test_a_scenario_is_searched_as_with_the_flags_and_a_point_of_its_front_is_confirmed() -> None:
    objectives = ["time_to_restore", "replica_seconds"]
    found = hms.evolve("small.toml", "python", stack="istio", objectives=objectives, genes="probes,replicas", trials=60, seed=3)
    flags = "--from istio --objective time_to_restore --objective replica_seconds --genes probes,replicas --trials 60 --seed 3"
    command(f"evolve small.toml {flags} --out command")
    assert len(found.table("history")) > 16
    hms.confirm("python", 1)
    command("evolve command --point 1")
    assert Path("python/answer.json").read_text() == Path("command/answer.json").read_text()
    with pytest.raises(hms.InputError, match="guided, nsga2"):
        hms.evolve("small.toml", "other", algorithm="best")
