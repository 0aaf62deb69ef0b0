"""Records what the real controllers do, one case a line. It takes up to eight minutes."""

import argparse
import json
from dataclasses import asdict

import cases
import control_plane
import real

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, help="draw twenty cases in place of the chosen ones")
    seed = parser.parse_args().seed
    control_plane.isolate()
    wanted = cases.chosen() if seed is None else cases.drawn(seed)
    observed = real.observe([(case, case.manifests()) for case in wanted])
    for case, times in zip(wanted, observed, strict=True):
        print(json.dumps({"case": asdict(case), "real": times}))
