"""Tries the patches of `hms evolve`, or the verdicts of `hms review`, on a real shop under faults.

Exit codes: 0 the target is met, 1 it is missed, 2 a program is missing or has failed. README.md
describes the method and the targets.
"""

import argparse
import asyncio
import contextlib
import hashlib
import json
import re
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator
from dataclasses import asdict
from pathlib import Path
from typing import Any

from app_plan import FAULTS, LOAD_SECONDS, PAIRS, PATIENCE, TRAFFIC
from app_report import Comparison, Run
from app_testbed import SOURCE, Bookshop, Measurement, Postgres, install_packages
from app_verdicts import Change, Runs, Verdicts
from report import Advice
from system import draw_load
from testbed import CONFIGURATIONS, Case, RunError, move_ports, prepare_process
from workbench import Scenario, Workbench

PROXIES = ("haproxy", "nginx")
CALM_SECONDS = 125
"""Enough for the 1,000 requests that an import asks for."""
SHORT_CALM_SECONDS = 30
REPEATS_MAX = 3
"""The disturbed runs that one instance repeats. This bounds the time on a busy machine."""
RUNS_AT_ONCE = 4
"""Together they need less than one core."""
SIMULATED_RUNS = 4
"""For each real run. Each draws other values from the ranges that the import assumes."""


def log(text: str) -> None:
    print(text, file=sys.stderr)


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:8]


def save(path: Path, value: Any) -> None:
    """Writes JSON, so that an interruption leaves no partial file."""
    draft = path.with_suffix(".draft")
    draft.write_text(json.dumps(value, indent=2))
    draft.replace(path)


def result_file(case: Case) -> Path:
    return case.folder / "result.json"


def stored(case: Case) -> Measurement:
    return Measurement(**json.loads(result_file(case).read_text()))


def rule_of_thumb(proxy: str, original: str, p99: float) -> str:
    """Least connections, a timeout of three times the p99, and one retry of reads."""
    timeout = f"{3000 * p99:.0f}ms"
    if proxy == "haproxy":
        lines = [
            "balance leastconn",
            f"timeout server {timeout}",
            "retries 1",
            "retry-on all-retryable-errors",
            "http-request disable-l7-retry unless METH_GET",
        ]
        return original.replace("balance roundrobin", "\n    ".join(lines))
    lines = [
        f"proxy_read_timeout {timeout};",
        "proxy_next_upstream error timeout http_500 http_502 http_503 http_504;",
        "proxy_next_upstream_tries 2;",
        "proxy_pass",
    ]
    balanced = re.sub(r"upstream \w+ \{", r"\g<0>\n    least_conn;", original)
    return balanced.replace("proxy_pass", "\n        ".join(lines))


class Study:
    """The steps for one proxy. Each uses what an earlier call has left in the folder."""

    def __init__(self, proxy: str, arguments: argparse.Namespace) -> None:
        self.proxy = proxy
        self.venv: Path = arguments.venv
        self.folder: Path = arguments.out / proxy
        self.evolve_flags = ("--trials", str(arguments.trials)) if arguments.trials else ()
        original = (SOURCE / CONFIGURATIONS[proxy]).read_text()
        self.configurations = {"original": original}
        self.scenarios: dict[str, Scenario] = {}
        if arguments.short:
            self.calm = Case(
                self.folder / "short", original, draw_load(TRAFFIC, SHORT_CALM_SECONDS)
            )
            model = self.calm.folder
        else:
            self.calm = Case(self.folder / "calm", original, draw_load(TRAFFIC, CALM_SECONDS))
            search = Path(arguments.hms).read_bytes() + repr(self.evolve_flags).encode()
            model = self.folder / f"model-{digest(search)}"
        self.workbench = Workbench(arguments.hms, model, proxy)

    def instance(
        self, name: str, postgres: Postgres, cleanup: contextlib.AsyncExitStack
    ) -> Bookshop:
        return Bookshop(self.proxy, self.folder / "logs" / name, self.venv, postgres, cleanup)

    async def record_traces(self, postgres: Postgres) -> None:
        folder = self.calm.folder
        if not result_file(self.calm).exists():
            log(f"{self.proxy}: tracing {len(self.calm.load)} calm requests")
            async with contextlib.AsyncExitStack() as cleanup:
                shop = self.instance("calm", postgres, cleanup)
                measurement, traces = await shop.trace(self.calm)
            if measurement.failed:
                raise RunError(f"requests fail without a fault: see {self.folder}")
            (folder / "traces.binpb").write_bytes(traces)
            save(folder / "ports.json", list(shop.ports.items()))
            save(result_file(self.calm), asdict(measurement))
        if stored(self.calm).is_disturbed():
            log(f"The machine was busy during the traces. For new ones, delete {self.folder}")

    def traced_ports(self) -> dict[int, int]:
        return dict(json.loads((self.calm.folder / "ports.json").read_text()))

    def import_system(self, version: str) -> None:
        """Imports a configuration with the ports that the traces show."""
        self.workbench.folder.mkdir(exist_ok=True)
        text = move_ports(self.configurations[version], self.traced_ports())
        self.workbench.configuration.write_text(text)
        traces = f"../{self.calm.folder.name}/traces.binpb"
        self.scenarios[version] = self.workbench.import_system(traces, PATIENCE, version)

    def search(self) -> Advice:
        file = self.workbench.folder / "advice.json"
        if not file.exists():
            log(f"{self.proxy}: searching in {self.workbench.folder}")
            shutil.rmtree(self.workbench.folder / "evolved", ignore_errors=True)
            save(file, asdict(self.workbench.search("original.toml", *self.evolve_flags)))
        return Advice(**json.loads(file.read_text()))

    def add_rivals(self, advice: Advice) -> None:
        """Adds the patched configuration, if there is a patch, and the rule of thumb."""
        if advice.patch:
            stated_ports = {traced: stated for stated, traced in self.traced_ports().items()}
            patched = self.workbench.apply(advice.patch)
            self.configurations["patched"] = move_ports(patched, stated_ports)
            self.import_system("patched")
        p99 = stored(self.calm).p99
        self.configurations["rule_of_thumb"] = rule_of_thumb(
            self.proxy, self.calm.configuration, p99
        )
        self.import_system("rule_of_thumb")

    def add_changes(self) -> None:
        for file in sorted((SOURCE / "changes" / self.proxy).iterdir()):
            self.configurations[file.stem] = file.read_text()

    def runs_folder(self, version: str) -> Path:
        return self.folder / f"{version}-{digest(self.configurations[version].encode())}"

    def cases(self, version: str) -> list[Case]:
        text = self.configurations[version]
        folder = self.runs_folder(version)
        cases = []
        for pair in range(PAIRS):
            for fault in FAULTS:
                load = draw_load(TRAFFIC, LOAD_SECONDS, fault, pair)
                cases.append(Case(folder / f"{fault.kind}-{pair}-{version}", text, load, fault))
        return cases

    def compare(self, advice: Advice) -> Comparison:
        runs = []
        for version, scenario in self.scenarios.items():
            for position, case in enumerate(self.cases(version)):
                assert case.fault
                first_seed = 1 + position * SIMULATED_RUNS
                seeds = range(first_seed, first_seed + SIMULATED_RUNS)
                predicted = self.workbench.predict(scenario, case, LOAD_SECONDS, seeds)
                runs.append(Run(version, case.fault, predicted, stored(case)))
        return Comparison(self.proxy, advice, runs)

    def runs(self, version: str) -> Runs:
        cases = self.cases(version)
        if not all(result_file(case).exists() for case in cases):
            raise RunError(f"{self.folder} lacks runs of {version}: measure them with --changes")
        return {fault: [stored(case) for case in cases if case.fault == fault] for fault in FAULTS}

    def review_changes(self) -> list[Change]:
        runs = {version: self.runs(version) for version in self.configurations}
        before = runs.pop("original")
        self.import_system("original")

        changes = []
        for name, after in runs.items():
            file = self.workbench.folder / f"review-{self.runs_folder(name).name}.json"
            if not file.exists():
                text = move_ports(self.configurations[name], self.traced_ports())
                save(file, self.workbench.review("original.toml", text))
            review = json.loads(file.read_text())
            log(f"{self.proxy}, {name}: {review['headline']}")
            changes.append(Change(self.proxy, name, review["verdict"], before, after))
        return changes


class Slots:
    """Limits the runs at one time. A surge takes up to a core, so no two of them overlap."""

    def __init__(self) -> None:
        self.runs = asyncio.Semaphore(RUNS_AT_ONCE)
        self.surges = asyncio.Lock()


async def measure_case(shop: Bookshop, case: Case, slots: Slots) -> None:
    is_surge = case.fault and case.fault.kind == "surge"
    async with slots.surges if is_surge else contextlib.nullcontext(), slots.runs:
        real = await shop.run(case)
    save(result_file(case), asdict(real))
    figures = f"{real.failed} of {real.requests} failed, lag {1000 * real.lag:.0f} ms"
    log(f"{shop.proxy}, {case.folder.name}: {figures}")


async def measure_cases(shop: Bookshop, cases: list[Case], slots: Slots) -> None:
    for case in cases:
        if not result_file(case).exists():
            await measure_case(shop, case, slots)
    disturbed = [case for case in cases if stored(case).is_disturbed()]
    disturbed.sort(key=lambda case: stored(case).lag, reverse=True)
    for case in disturbed[:REPEATS_MAX]:
        await measure_case(shop, case, slots)


def is_finished(case: Case) -> bool:
    return result_file(case).exists() and not stored(case).is_disturbed()


async def measure(studies: list[Study], postgres: Postgres) -> None:
    """Runs all configurations side by side, each on an instance of its own."""
    async with contextlib.AsyncExitStack() as cleanup:
        queues: dict[Bookshop, list[Case]] = {}
        for study in studies:
            for version in study.configurations:
                cases = study.cases(version)
                if not all(map(is_finished, cases)):
                    # Each begins with another fault, so that surges seldom wait for each other.
                    first = len(queues)
                    queues[study.instance(version, postgres, cleanup)] = (
                        cases[first:] + cases[:first]
                    )
        for shop in queues:
            await shop.start()
        slots = Slots()
        async with asyncio.TaskGroup() as tasks:
            for shop, cases in queues.items():
                tasks.create_task(measure_cases(shop, cases, slots))


@contextlib.asynccontextmanager
async def prepared(studies: list[Study], arguments: argparse.Namespace) -> AsyncIterator[Postgres]:
    """Installs the shop, starts its database and records the calm traces."""
    out = arguments.out
    out.mkdir(parents=True, exist_ok=True)
    log(f"Installing the packages in {arguments.venv}")
    install_packages(arguments.venv)
    async with contextlib.AsyncExitStack() as cleanup:
        postgres = Postgres(cleanup)
        await postgres.start(out / "postgres.log")
        await postgres.create_tables(arguments.venv)
        async with asyncio.TaskGroup() as tasks:
            for study in studies:
                tasks.create_task(study.record_traces(postgres))
        yield postgres


async def measure_changes(studies: list[Study], arguments: argparse.Namespace) -> None:
    for study in studies:
        study.add_changes()
    async with prepared(studies, arguments) as postgres:
        await measure(studies, postgres)


def review_changes(studies: list[Study], out: Path) -> int:
    for study in studies:
        study.add_changes()
    verdicts = Verdicts([change for study in studies for change in study.review_changes()])
    report = verdicts.to_markdown()
    (out / "verdicts.md").write_text(report)
    print(report)
    return 0 if verdicts.is_met() else 1


async def prove(studies: list[Study], arguments: argparse.Namespace) -> int:
    out = arguments.out
    async with prepared(studies, arguments) as postgres:
        for study in studies:
            study.import_system("original")
            log(f"{study.proxy}: imported {study.workbench.folder / 'original.toml'}")
        if arguments.short:
            return 0
        advice = {}
        for study in studies:
            advice[study] = await asyncio.to_thread(study.search)
            study.add_rivals(advice[study])
        await measure(studies, postgres)
    log("Simulating the same runs")
    comparisons = [study.compare(advice[study]) for study in studies]
    report = "\n".join(comparison.to_markdown() for comparison in comparisons)
    (out / "results.md").write_text(report)
    save(out / "results.json", [comparison.to_json() for comparison in comparisons])
    print(report)
    return 0 if all(comparison.is_met() for comparison in comparisons) else 1


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--out", type=Path, required=True, help="a new folder, or one whose measurement to continue"
    )
    parser.add_argument(
        "--proxy", nargs="+", choices=PROXIES, default=PROXIES, help="default: both"
    )
    parser.add_argument("--hms", default="hms", help="the command; default: hms")
    parser.add_argument("--venv", type=Path, help="for the shop's packages; default: OUT/venv")
    parser.add_argument("--trials", type=int, help="is passed to `hms evolve`")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--short", action="store_true", help="only take traces, and import them")
    mode.add_argument("--changes", action="store_true", help="only measure bookshop/changes")
    mode.add_argument("--review", action="store_true", help="only review the measured changes")
    arguments = parser.parse_args()
    others = () if arguments.review else ("git", "redis-server", *arguments.proxy)
    for program in (arguments.hms, *others):
        if shutil.which(program) is None:
            parser.error(f"{program} is not installed, or not in PATH")
    arguments.hms = str(Path(shutil.which(arguments.hms) or "").resolve())
    arguments.out = arguments.out.resolve()
    arguments.venv = (arguments.venv or arguments.out / "venv").resolve()
    return arguments


def describe(error: BaseException) -> str:
    if isinstance(error, BaseExceptionGroup):
        return describe(error.exceptions[0])
    if isinstance(error, subprocess.CalledProcessError):
        return f"{' '.join(error.cmd)} failed:\n{error.stderr}"
    return str(error)


def main() -> int:
    arguments = parse_arguments()
    prepare_process()
    studies = [Study(proxy, arguments) for proxy in dict.fromkeys(arguments.proxy)]
    try:
        if arguments.review:
            return review_changes(studies, arguments.out)
        if arguments.changes:
            asyncio.run(measure_changes(studies, arguments))
            return 0
        return asyncio.run(prove(studies, arguments))
    except* (RunError, OSError, subprocess.CalledProcessError) as errors:
        log(describe(errors))
    return 2


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
