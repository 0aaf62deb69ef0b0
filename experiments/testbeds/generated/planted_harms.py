"""How many harms a review finds, if each hides at one of 100 services that all change."""

from __future__ import annotations

import argparse
import json
import random
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import shops

SERVICES = 100
#: What every service gets. It is harmless.
PRE_STOP = "lifecycle: { preStop: { sleep: { seconds: 6 } } }"
#: A probe that restarts a replica at its first stall.
HASTY_PROBE = (
    "livenessProbe: { httpGet: { path: /health, port: 8080 }, "
    "initialDelaySeconds: 30, periodSeconds: 1, failureThreshold: 1 }"
)
INDENT = " " * 10


def with_entry(manifest: str, entry: str) -> str:
    """Gives the container an entry, in place of any that has the same key."""
    key = entry.partition(":")[0]
    without = re.sub(rf"(?m)^{INDENT}{key}:\n(?:{INDENT} .*\n)*", "", manifest)
    return without.replace(f"{INDENT}image:", f"{INDENT}{entry}\n{INDENT}image:", 1)


HARMS: dict[str, Callable[[str], str]] = {
    "one replica": lambda manifest: re.sub(r"replicas: \d+", "replicas: 1", manifest),
    "a hasty liveness probe": lambda manifest: with_entry(manifest, HASTY_PROBE),
}


def with_pre_stop(folder: Path, name: str) -> Path:
    """A copy of the manifests with the harmless change at every service."""
    changed = shutil.copytree(folder / "k8s", folder / name)
    for file in changed.iterdir():
        file.write_text(with_entry(file.read_text(), PRE_STOP))
    return Path(changed)


def review(hms: str, changed: Path, label: str) -> None:
    """Prints the verdict on some manifests, and what each finding blames."""
    command = [hms, "review", "shop.toml", "--with", changed.name, "--json", "--quiet"]
    ended = subprocess.run(command, cwd=changed.parent, check=False, stdout=subprocess.PIPE)
    result = json.loads(ended.stdout)
    print(f"{label}: {result['verdict']}. {result['headline']}", flush=True)
    for finding in result["findings"]:
        print(f"  {finding['kind']}: {finding['setting']}", flush=True)


def main() -> None:
    """Reviews the harmless change alone, and then with each planted harm."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="a new folder")
    parser.add_argument("--number", type=int, default=2, help="decides system and services")
    parser.add_argument("--hms", default="hms", help="the command")
    arguments = parser.parse_args()
    folder: Path = arguments.out

    shops.write(arguments.number, folder, [SERVICES])
    command = [arguments.hms, "import", "spans.csv", "k8s", "--out", "shop.toml"]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    names = sorted(file.stem for file in (folder / "k8s").iterdir())

    review(arguments.hms, with_pre_stop(folder, "control"), "no harm")
    for ordinal, name in enumerate(random.Random(arguments.number).sample(names, 10)):
        harm, plant = list(HARMS.items())[ordinal % len(HARMS)]
        changed = with_pre_stop(folder, name)
        file = changed / f"{name}.yaml"
        file.write_text(plant(file.read_text()))
        review(arguments.hms, changed, f"{harm} at {name}")


if __name__ == "__main__":
    main()
