"""The wall time of each main feature through the command, Python and the app, at two sizes."""

import argparse
import contextlib
import re
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import hms

import shops

SIZES = [3, 30]
SWEEP = """version = 1
scenario = "command/shop.toml"
replicates = 10
axes = { "stack.retry.attempts" = [1, 2, 3, 4] }
"""
LINES = {
    "import": "import spans.csv k8s --out command/shop.toml",
    "run": "run command/shop.toml --out command/run",
    "risks": "review command/shop.toml",
    "review": "review command/shop.toml --with changed",
    "search": "evolve command/shop.toml --out command/search",
    "export": "export command/search --to istio --patch k8s",
    "sweep": "sweep sweep.toml --out command/sweep",
    "charts": "plot command/search",
}
CALLS: dict[str, Callable[[], object]] = {
    "import": lambda: hms.import_system("spans.csv", "k8s", out="python/shop.toml"),
    "run": lambda: hms.run("python/shop.toml"),
    "risks": lambda: hms.review("python/shop.toml"),
    "review": lambda: hms.review("python/shop.toml", "changed"),
    "search": lambda: hms.evolve("python/shop.toml", "python/search"),
    "export": lambda: hms.export("python/search", to="istio", patch="k8s"),
    "sweep": lambda: hms.sweep("sweep.toml", "python/sweep"),
    "charts": lambda: hms.Results("python/search").charts(),
}
# A review that finds harm has done its work too.
HARM = 7


def write_inputs(number: int, services: int) -> None:
    """Traces and manifests, a copy with one other readiness probe, and a sweep of 40 runs."""
    shops.write(number, Path(), [services])
    shutil.copytree("k8s", "changed")
    file = Path("changed/web.yaml")
    file.write_text(re.sub(r"periodSeconds: \d+", "periodSeconds: 3", file.read_text()))
    Path("sweep.toml").write_text(SWEEP)
    for folder in ("command", "python"):
        Path(folder).mkdir()


def time_command(program: str, line: str) -> float:
    """The seconds of one line."""
    began = time.perf_counter()
    ended = subprocess.run([program, *line.split()], check=False, capture_output=True, text=True)
    if ended.returncode not in {0, HARM}:
        raise SystemExit(f"hms {line}: {ended.stderr}")
    return time.perf_counter() - began


def time_call(call: Callable[[], object]) -> float:
    """The seconds of one call."""
    began = time.perf_counter()
    call()
    return time.perf_counter() - began


def main() -> None:
    """Prints a line for each size and feature."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="a new folder")
    parser.add_argument("app", type=Path, help="the program of the app's benchmark `jobs`")
    parser.add_argument("--number", type=int, default=808, help="decides the systems")
    parser.add_argument("--hms", default="hms", help="the command")
    arguments = parser.parse_args()
    app = arguments.app.absolute()

    for services in SIZES:
        folder = arguments.out / str(services)
        folder.mkdir(parents=True)
        with contextlib.chdir(folder):
            write_inputs(arguments.number, services)
            of_command = {name: time_command(arguments.hms, line) for name, line in LINES.items()}
            of_python = {name: time_call(call) for name, call in CALLS.items()}
            printed = subprocess.run([app], check=True, stdout=subprocess.PIPE, text=True).stdout

        for name, of_app in map(str.split, printed.splitlines()):
            times = f"{of_command[name]:8.2f} {of_python[name]:8.2f} {float(of_app):8.2f}"
            print(f"{services:3} services, {name:7} command, Python, app: {times} s", flush=True)


if __name__ == "__main__":
    main()
