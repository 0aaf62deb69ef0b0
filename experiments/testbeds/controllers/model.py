"""Runs HMS on the manifests of a case."""

import json
import subprocess
from dataclasses import dataclass
from pathlib import Path

from case import DEMAND, Case
from control_plane import Object

# Seconds of CPU time for a request.
WORK = 0.005


@dataclass
class Hms:
    """The command, and the folder in which it works."""

    program: Path
    folder: Path

    def run(self, line: str) -> str:
        command = [str(self.program.resolve()), *line.split()]
        ended = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        if ended.returncode != 0:
            raise RuntimeError(f"hms {line}: exit code {ended.returncode}\n{ended.stderr}")
        return ended.stdout

    def write_manifests(self, items: list[Object]) -> None:
        (self.folder / "k8s").mkdir()
        text = "".join(f"---\n{json.dumps(item, indent=2)}\n" for item in items)
        (self.folder / "k8s/app.yaml").write_text(text)

    def patch(self, system: str) -> Object:
        """Applies the recommendation in `found` to the manifests, and returns the export."""
        export: Object = json.loads(self.run(f"export found --to {system} --patch k8s --json"))
        subprocess.run(
            ["git", "apply"], cwd=self.folder, input=export["text"], text=True, check=True
        )
        return export


def scenario(case: Case, keys: str = f"work = '{WORK}s'", rate: float = DEMAND / WORK) -> str:
    """What the manifests of a case do not state. `keys` are those of the service."""
    faults = []
    drains = []
    for step in case.steps:
        at = f"at = '{step.at}s'"
        if step.kind == "drain":
            drains.append(f"{{ {at}, nodes = {step.nodes}, drain = '1h' }}")
        elif step.kind == "cut":
            cut = f"{at}, kind = 'partition', shape = 'isolate'"
            faults += [f"{{ {cut}, node = {node} }}" for node in step.nodes]
        else:
            kind = {
                "release": "'push', target.service = 'api'",
                "broken": "'push', target.service = 'api', flaw = 'crash_on_load'",
                "crash": f"'crash', target.nodes = {step.nodes}",
                "demand": f"'surge', factor = {step.cores / DEMAND}",
            }[step.kind]
            faults.append(f"{{ {at}, kind = {kind} }}")
    service = f"replicas = {case.replicas}, startup = '{case.startup}s', health = 'thread', {keys}"
    return f"""version = 1
stack = "kubernetes"
run = {{ duration = "{case.seconds}s", running = true }}
cluster = {{ nodes = {case.nodes}, zones = {case.zones}, leave = [{", ".join(drains)}] }}
service = [{{ name = "api", {service} }}]
load = [{{ service = "api", arrivals = {{ kind = "regular", rate = {rate} }}, timeout = "3s" }}]
fault = [{", ".join(faults)}]
"""


def simulate(hms: Hms, case: Case) -> Object:
    """The seconds at which pods got ready, and at which such pods ended on a node that reports."""
    hms.write_manifests(case.manifests())
    (hms.folder / "model.toml").write_text(scenario(case))
    hms.run("run model.toml --with k8s --out run")
    silent = [node for step in case.steps if step.kind in ("crash", "cut") for node in step.nodes]
    times: Object = {"ready": [], "ended": []}
    serving = set()
    for line in hms.run("export run --table events --format jsonl").splitlines():
        event = json.loads(line)
        at = round(event["time_ns"] / 1e9, 1)
        pod = (event["agent"], event["node"])
        if event["kind"] == "agent_ready":
            serving.add(pod)
            if at > 1:
                times["ready"].append(at)
        elif event["kind"] == "agent_down" and pod in serving and event["node"] not in silent:
            serving.remove(pod)
            times["ended"].append(at)
    return times
