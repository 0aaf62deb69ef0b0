"""Searches the release settings of drawn systems until ten have a patch, and releases those on the
real controllers. Prints one system a line, and fails unless each release finishes."""

import argparse
import json
import random
import sys
import tempfile
from dataclasses import asdict, replace
from pathlib import Path

import yaml  # type: ignore[import-untyped]

import cases
import control_plane
import real
from case import Case
from control_plane import Object
from model import Hms, scenario

PATCHES = 10
DRAWS_MAX = 40


def patched(hms: Hms, case: Case) -> list[Object] | None:
    """The manifests with the patch of a search, if that recommends any."""
    hms.write_manifests(case.manifests())
    hms.run("import k8s --out app.toml")
    # Its workers are 75 % busy, so that a missing pod costs requests.
    keys = "workers = 2, queue = 2, wait = '500ms'"
    text = scenario(replace(case, seconds=120), keys, 3 * case.replicas)
    (hms.folder / "model.toml").write_text(text)
    search = "--stack app.stack.toml --genes deployment --trials 60 --no-stress --out found"
    hms.run(f"evolve model.toml {search}")
    recommendation = hms.folder / "found/recommendation.json"
    if not recommendation.exists() or not json.loads(recommendation.read_text())["changes"]:
        return None
    hms.patch("kubernetes")
    return list(yaml.safe_load_all((hms.folder / "k8s/app.yaml").read_text()))


def draw_patches(program: Path, seed: int) -> list[tuple[Case, list[Object]]]:
    draw = random.Random(seed)
    strategies = [cases.RECREATE, cases.rolling(0, 1), cases.rolling(0, 2), cases.rolling(1, "50%")]
    systems: list[tuple[Case, list[Object]]] = []
    for number in range(DRAWS_MAX):
        constraint = ["apart", "", "apart", "spread"][len(systems) % 4]
        case = cases.workload(f"patch-{number}", draw, constraint)
        case.spec = draw.choice(strategies)
        case.seconds = 200
        with tempfile.TemporaryDirectory() as folder:
            if manifests := patched(Hms(program, Path(folder)), case):
                systems.append((case, manifests))
        if len(systems) == PATCHES:
            break
    return systems


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hms", type=Path, required=True, help="the program")
    parser.add_argument("--seed", type=int, required=True)
    arguments = parser.parse_args()
    control_plane.isolate()
    systems = draw_patches(arguments.hms, arguments.seed)
    finished = 0
    for (case, manifests), times in zip(systems, real.observe(systems), strict=True):
        spec = manifests[0]["spec"]
        container = spec["template"]["spec"]["containers"][0]
        patch = {"strategy": spec["strategy"], "lifecycle": container.get("lifecycle")}
        finished += len(times["ready"]) == len(times["ended"]) == case.replicas
        print(json.dumps({"case": asdict(case), "patched": patch, "real": times}))
    print(f"{finished} of {len(systems)} releases finish", file=sys.stderr)
    sys.exit(finished < PATCHES)


if __name__ == "__main__":
    main()
