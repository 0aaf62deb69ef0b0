"""Takes a REST application through import, search and export, and measures the patches."""

import argparse
import asyncio
import contextlib
import dataclasses
import json
import shutil
import statistics
import sys
from pathlib import Path

from app_testbed import Measurement, Postgres
from rest_plan import (
    FAILING_REPLICA,
    FAULTS,
    PAIRS,
    PATIENCE,
    SEARCH_SEEDS,
    SECONDS,
    SURGE,
    TRACED_SECONDS,
    TRAFFIC,
)
from rest_testbed import SERVERS, Application
from system import Fault, draw_load
from testbed import Case, prepare_process
from workbench import Workbench, run

SOURCE = Path(__file__).resolve().with_name("rest")
PREDICTION_SEEDS = range(1, 5)
WORSE = 0.03
"""An error rate that rises by so much is more than two runs of one configuration differ."""


@dataclasses.dataclass(frozen=True)
class Variant:
    """A configuration of nginx in front of a server, with the faults that it meets."""

    name: str
    server: str
    configuration: str
    faults: tuple[Fault, ...]

    def cases(self, out: Path, fault: Fault) -> list[Case]:
        return [
            Case(
                out / self.name / f"fault-{FAULTS.index(fault)}-{pair}",
                self.configuration,
                draw_load(TRAFFIC, SECONDS, fault, pair),
                fault,
            )
            for pair in range(PAIRS)
        ]


def workbench_for(variant: Variant, out: Path, hms: str) -> Workbench:
    workbench = Workbench(hms, out / variant.name, "nginx")
    workbench.folder.mkdir(exist_ok=True)
    workbench.configuration.write_text(variant.configuration)
    shutil.copy(out / f"{variant.server}.otlp", workbench.folder / "traces.otlp")
    return workbench


async def trace(server: str, original: str, out: Path, venv: Path, postgres: Postgres) -> None:
    if not (out / f"{server}.otlp").exists():
        async with contextlib.AsyncExitStack() as cleanup:
            application = Application(server, out / f"traced-{server}", venv, postgres, cleanup)
            case = Case(application.folder, original, draw_load(TRAFFIC, TRACED_SECONDS))
            (out / f"{server}.otlp").write_bytes(await application.trace(case))


def search(original: Variant, out: Path, hms: str) -> list[Variant]:
    """The distinct patches of the seeds whose gain is confirmed."""
    seeds: dict[str, list[str]] = {}
    for seed in map(str, SEARCH_SEEDS):
        workbench = workbench_for(dataclasses.replace(original, name=f"search-{seed}"), out, hms)
        workbench.import_system("traces.otlp", PATIENCE, "model")
        advice = workbench.search("model.toml", "--seed", seed, "--fresh")
        print(f"seed {seed}: {advice.verdict}", flush=True)
        if advice.patch:
            seeds.setdefault(workbench.apply(advice.patch), []).append(seed)
    return [
        dataclasses.replace(original, name=f"patch-{'-'.join(own)}", configuration=text)
        for text, own in seeds.items()
    ]


async def measure(
    variant: Variant, out: Path, venv: Path, postgres: Postgres, restarts: asyncio.Lock
) -> None:
    """Runs the cases that have no result with this configuration yet."""
    cases = [case for fault in variant.faults for case in variant.cases(out, fault)]
    cases = [case for case in cases if not result_of(case)]
    async with contextlib.AsyncExitStack() as cleanup:
        application = Application(variant.server, out / variant.name, venv, postgres, cleanup)
        if cases:
            async with restarts:
                await application.start()
        for case in cases:
            # Replicas that load at the same time would take all cores.
            is_restart = case.fault is not None and case.fault.kind == "down"
            async with restarts if is_restart else contextlib.nullcontext():
                measurement = await application.run(case)
            result = [case.configuration, dataclasses.asdict(measurement)]
            (case.folder / "result.json").write_text(json.dumps(result))


def result_of(case: Case) -> Measurement | None:
    if not (case.folder / "result.json").exists():
        return None
    configuration, figures = json.loads((case.folder / "result.json").read_text())
    return Measurement(**figures) if configuration == case.configuration else None


def real(variant: Variant, out: Path, fault: Fault) -> tuple[float, int]:
    """The mean error rate, and the writes that were sent twice."""
    runs = [result for case in variant.cases(out, fault) if (result := result_of(case))]
    errors = statistics.fmean(it.failed / it.requests for it in runs)
    return errors, sum(it.written_twice for it in runs)


def column(variant: Variant, out: Path, hms: str) -> dict[Fault, str]:
    workbench = workbench_for(variant, out, hms)
    scenario = workbench.import_system("traces.otlp", PATIENCE, "model")
    cells = {}
    for fault in variant.faults:
        cases = variant.cases(out, fault)
        predictions = (workbench.predict(scenario, it, SECONDS, PREDICTION_SEEDS) for it in cases)
        predicted = statistics.fmean(it.error_rate for it in predictions)
        errors, twice = real(variant, out, fault)
        cells[fault] = f"{100 * errors:.1f} ({100 * predicted:.1f})"
        cells[fault] += f", {twice} twice" if twice else ""
        is_disturbed = any((it := result_of(case)) and it.is_disturbed() for case in cases)
        cells[fault] += ", disturbed" if is_disturbed else ""
    return cells


def misses(original: Variant, patch: Variant, out: Path) -> list[str]:
    found = []
    for fault in FAULTS:
        (before, twice_before), (after, twice) = (real(it, out, fault) for it in (original, patch))
        if after > (before / 2 if fault == FAILING_REPLICA else before + WORSE):
            found.append(f"{patch.name} fails too many requests when {fault}")
        # By default, nginx repeats a PUT whose replica dies.
        if twice and not twice_before and fault.kind != "down":
            found.append(f"{patch.name} repeats writes when {fault}")
    return found


async def main(out: Path, venv: Path, hms: str) -> int:
    text, hand = ((SOURCE / name).read_text() for name in ("nginx.conf", "hand.conf"))
    original = Variant("original", "gunicorn", text, FAULTS)
    others = [Variant("hand", "gunicorn", hand, FAULTS), Variant("uWSGI", "uWSGI", text, (SURGE,))]
    async with contextlib.AsyncExitStack() as cleanup:
        postgres = Postgres(cleanup)
        await postgres.start(out / "postgres.log")
        await asyncio.gather(*(trace(server, text, out, venv, postgres) for server in SERVERS))
        patches = await asyncio.to_thread(search, original, out, hms)
        variants = [original, *patches, *others]
        restarts = asyncio.Lock()
        await asyncio.gather(*(measure(it, out, venv, postgres, restarts) for it in variants))

    columns = [column(variant, out, hms) for variant in variants]
    rows = [["fault", *(variant.name for variant in variants)], ["---"] * (1 + len(variants))]
    rows += [[str(fault), *(cells.get(fault, "") for cells in columns)] for fault in FAULTS]
    print("".join(f"| {' | '.join(row)} |\n" for row in rows))

    problems = [miss for patch in patches for miss in misses(original, patch, out)]
    if 2 * sum(patch.name.count("-") for patch in patches) < len(SEARCH_SEEDS):
        problems.append("most searches have no confirmed gain")
    print("\n".join(problems))
    return int(bool(problems))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True, help="keeps the traces and the runs")
    parser.add_argument("--hms", default="hms", help="the program")
    arguments = parser.parse_args()
    folder = arguments.out.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "venv").exists():
        run(folder, sys.executable, "-m", "venv", "venv")
    run(SOURCE, str(folder / "venv/bin/pip"), "install", "--no-deps", "-r", "requirements.txt")
    prepare_process()
    sys.exit(asyncio.run(main(folder, folder / "venv", arguments.hms)))
