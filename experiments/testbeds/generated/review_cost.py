"""The CPU time of a review of one changed line, in systems of several sizes."""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
from pathlib import Path

import shops

#: The services in each part of a system. The change is in the first part.
SYSTEMS = {"10": [10], "100": [100], "10 beside 90": [10] * 10}


def main() -> None:
    """Prints a line for each system."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("out", type=Path, help="a new folder")
    parser.add_argument("--number", type=int, default=1, help="decides the systems")
    parser.add_argument("--hms", default="hms", help="the command")
    arguments = parser.parse_args()
    for name, sizes in SYSTEMS.items():
        folder = arguments.out / name.replace(" ", "-")
        shops.write(arguments.number, folder, sizes)
        command = [arguments.hms, "import", "spans.csv", "k8s", "--out", "shop.toml"]
        subprocess.run(command, cwd=folder, check=True, capture_output=True)
        file = folder / "k8s/api3.yaml"
        file.write_text(re.sub(r"periodSeconds: \d+", "periodSeconds: 3", file.read_text()))
        command = [arguments.hms, "review", "shop.toml", "--with", "k8s", "--json", "--quiet"]
        before = os.times().children_user
        ended = subprocess.run(command, cwd=folder, check=False, stdout=subprocess.PIPE)
        seconds = os.times().children_user - before
        review = json.loads(ended.stdout)
        print(f"{name} services: {seconds:.1f} CPU s, {review['trials']} trials", review["verdict"])


if __name__ == "__main__":
    main()
