"""Imports a real system of three tiers, optimizes it, and tries the patch under real faults.

It prints predicted beside real figures. Exit codes: 0 every patched system fails fewer requests
and suffers no harm, 1 one does not or has no patch, 2 a program is missing or has
failed. README.md describes the method.
"""

import argparse
import asyncio
import importlib.util
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

from report import VERSIONS, Advice, Prediction, Result, Row, details, summary
from system import FAULTS, PATIENCE, draw_fault, draw_load, draw_system
from testbed import (
    CONFIGURATIONS,
    LATENESS_MAX,
    Case,
    Outcome,
    RunError,
    original_configuration,
    prepare_process,
    run_all,
)
from workbench import LEAD, Scenario, Workbench, simulated_faults, write_scenario

RUNS_AT_ONCE = 6
"""They take about a quarter of a core. An even number keeps original and patched together."""


@dataclass(frozen=True)
class Plan:
    """How long and how often everything runs."""

    calm_seconds: int
    load_seconds: int
    load_factor: float
    """For the drawn rate. At a half, neither a retry nor a busy machine overloads a tier."""
    faults: tuple[str, ...]
    states_faults: bool
    """Whether the search knows the real faults and workers, which the import only assumes."""
    pairs: int
    """The paired runs under each fault. Each has other requests."""
    repeats: int
    simulated_runs: int
    evolve_flags: tuple[str, ...]


FULL = Plan(
    calm_seconds=60,
    load_seconds=45,
    load_factor=1,
    faults=FAULTS,
    states_faults=False,
    pairs=3,
    repeats=2,
    simulated_runs=3,
    evolve_flags=(),
)
SHORT = Plan(
    calm_seconds=20,
    load_seconds=30,
    load_factor=0.5,
    faults=("gray",),
    states_faults=True,
    pairs=1,
    repeats=0,
    simulated_runs=2,
    evolve_flags=("--trials", "300", "--no-stress"),
)


class Proof:
    """The steps for one proxy and seed. Their files go into `folder`."""

    def __init__(self, hms: str, folder: Path, proxy: str, seed: int, plan: Plan) -> None:
        self.workbench = Workbench(hms, folder, proxy)
        self.folder = folder
        self.proxy = proxy
        self.plan = plan
        drawn = draw_system(seed)
        self.system = replace(drawn, rate=drawn.rate * plan.load_factor)
        self.faults = [draw_fault(self.system, kind, plan.load_seconds) for kind in plan.faults]
        self.configuration = self.workbench.configuration

    def log(self, text: str) -> None:
        print(f"{self.proxy}, seed {self.system.seed}: {text}", file=sys.stderr)

    def run_cases(self, cases: list[Case]) -> list[Outcome]:
        for _ in range(1 + self.plan.repeats):
            outcomes = asyncio.run(run_all(self.proxy, self.system, cases))
            lateness = max(outcome.lateness for outcome in outcomes)
            if lateness <= LATENESS_MAX:
                break
            self.log(f"the machine is busy: requests were {1000 * lateness:.1f} ms late")
        return outcomes

    def record_traces(self) -> None:
        spans: list[str] = []
        load = draw_load(self.system, self.plan.calm_seconds)
        case = Case(self.folder / "real/calm", self.configuration.read_text(), load, spans=spans)
        if self.run_cases([case])[0].failed:
            raise RunError(f"requests fail without a fault: see {self.folder}")
        (self.folder / "spans.jsonl").write_text("".join(f"{span}\n" for span in spans))

    def import_system(self, version: str) -> Scenario:
        """Writes VERSION.toml. Returns it with the truth in place of what the import assumes."""
        scenario = self.workbench.import_system("spans.jsonl", PATIENCE, version)
        services = {service["name"]: service for service in scenario["service"]}
        for tier in self.system.tiers:
            service = services[tier.name]
            service.update(workers=tier.workers, queue=tier.queue, startup="10ms", work="0.1ms")
            service["abandoned"] = "cancel" if self.proxy == "grpc" else "continue"
        (load,) = scenario["load"]
        load["arrivals"] = f"{self.system.rate}/s"
        load.pop("peak", None)
        del scenario["episodes"]
        return scenario

    def search(self, truth: Scenario) -> Advice:
        file = "original.toml"
        if self.plan.states_faults:
            file = "stated.toml"
            times = {"duration": f"{LEAD + self.plan.load_seconds}s", "warmup": f"{LEAD}s"}
            faults = [it for fault in self.faults for it in simulated_faults(fault)]
            stated = {"run": truth["run"] | times, "fault": faults}
            write_scenario(self.folder / file, truth | stated)
        return self.workbench.search(file, "--seed", str(self.system.seed), *self.plan.evolve_flags)

    def predict(self, scenario: Scenario, case: Case) -> Prediction:
        seeds = range(1, 1 + self.plan.simulated_runs)
        return self.workbench.predict(scenario, case, self.plan.load_seconds, seeds)

    def prove(self) -> Result:
        self.folder.mkdir(parents=True)
        texts = {"original": original_configuration(self.proxy, self.system)}
        self.configuration.write_text(texts["original"])
        self.log(f"recording {self.plan.calm_seconds} calm seconds")
        self.record_traces()
        scenarios = {"original": self.import_system("original")}
        self.log("searching")
        advice = self.search(scenarios["original"])
        if not advice.patch:
            return Result(self.proxy, self.system, advice, [])
        texts["patched"] = self.workbench.apply(advice.patch)
        # The prediction is for the patched file as it is, not for what the search had in mind.
        scenarios["patched"] = self.import_system("patched")

        self.log("running the real faults")
        cells = list(itertools.product(self.faults, range(self.plan.pairs), VERSIONS))
        cases = []
        for fault, pair, version in cells:
            load = draw_load(self.system, self.plan.load_seconds, fault, pair)
            folder = self.folder / f"real/{fault.kind}-{pair}-{version}"
            cases.append(Case(folder, texts[version], load, fault))
        outcomes = []
        for first in range(0, len(cases), RUNS_AT_ONCE):
            outcomes += self.run_cases(cases[first : first + RUNS_AT_ONCE])
        rows = [
            Row(version, fault, self.predict(scenarios[version], case), outcome)
            for (fault, _, version), case, outcome in zip(cells, cases, outcomes, strict=True)
        ]
        return Result(self.proxy, self.system, advice, rows)


def parse_proofs() -> tuple[list[Proof], Path]:
    """What the command line asks for, and the folder for it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--proxy",
        nargs="+",
        choices=CONFIGURATIONS,
        help="the seeds take them in turn; default: all, and envoy if it is in PATH",
    )
    parser.add_argument("--hms", default="hms", help="the command; default: hms")
    parser.add_argument(
        "--seed", nargs="+", type=int, default=[1], help="each draws a system; default: 1"
    )
    parser.add_argument("--out", type=Path, help="a folder for the files; default: a new one")
    parser.add_argument("--short", action="store_true", help="one fault, which the search knows")
    arguments = parser.parse_args()
    proxies = arguments.proxy or [it for it in CONFIGURATIONS if it != "envoy" or shutil.which(it)]
    for program in (arguments.hms, "git", *proxies):
        if program == "grpc":
            if importlib.util.find_spec("grpc") is None:
                parser.error(f"{sys.executable} lacks grpcio: install it, or choose with --proxy")
        elif shutil.which(program) is None:
            parser.error(f"{program} is not installed, or not in PATH")
    hms = str(Path(shutil.which(arguments.hms) or "").resolve())
    out = arguments.out or Path(tempfile.mkdtemp(prefix="hms-proof-"))
    proofs = [
        Proof(hms, out / f"{proxy}-{seed}", proxy, seed, SHORT if arguments.short else FULL)
        for seed, proxy in dict.fromkeys(zip(arguments.seed, itertools.cycle(proxies)))
    ]
    for proof in proofs:
        if proof.folder.exists():
            parser.error(f"{proof.folder} exists: name another folder with --out")
    return proofs, out


def main() -> int:
    proofs, out = parse_proofs()
    prepare_process()
    os.environ.setdefault("GRPC_VERBOSITY", "ERROR")
    print(f"The files are in {out}", file=sys.stderr)
    results = []
    for proof in proofs:
        try:
            results.append(proof.prove())
        except subprocess.CalledProcessError as error:
            proof.log(f"{' '.join(error.cmd)} failed:\n{error.stderr}")
            continue
        except RunError as error:
            proof.log(str(error))
            continue
        print(details(results[-1]), flush=True)
        (out / "results.md").write_text("\n".join([*map(details, results), summary(results)]))
        (out / "results.json").write_text(json.dumps([it.to_json() for it in results], indent=2))
    print(summary(results))
    if len(results) < len(proofs):
        print(f"{len(proofs) - len(results)} more could not be run.")
        return 2
    return 0 if all(result.is_met() for result in results) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
