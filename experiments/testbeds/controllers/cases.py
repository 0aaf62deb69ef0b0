"""The cases that were chosen for a mechanism, and those that a seed draws."""

import random

from case import Case, Step
from control_plane import Object

RELEASE = [Step(20, "release")]
BROKEN = [Step(20, "broken")]
REPAIR = [*BROKEN, Step(50, "release")]
CRASH = [Step(20, "crash", [0])]
DRAIN = [Step(20, "drain", [0])]
RECREATE: Object = {"strategy": {"type": "Recreate"}}
STATEFUL = "StatefulSet"


def rolling(surge: int | str, unavailable: int | str) -> Object:
    return {"strategy": {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}}


def demand(cores: float) -> list[Step]:
    return [Step(50, "demand", cores=cores)]


def policy(kind: str, value: int, seconds: int) -> Object:
    return {"type": kind, "value": value, "periodSeconds": seconds}


def behavior(direction: str, **rules: object) -> Object:
    return {"behavior": {direction: rules}}


def releases() -> list[Case]:
    patient = {"minReadySeconds": 15}
    partition = {"updateStrategy": {"rollingUpdate": {"partition": 3}}}
    return [
        Case("defaults", RELEASE),
        Case("twelve", RELEASE, replicas=12),
        Case("no-surge", RELEASE, replicas=5, spec=rolling(0, 2)),
        Case("sleep", RELEASE, replicas=4, pre_stop=12, spec=rolling(1, 0)),
        Case("recreate", RELEASE, pre_stop=6, spec=RECREATE),
        Case("broken", BROKEN, replicas=8),
        Case("repaired", REPAIR, replicas=4),
        Case("min-ready", RELEASE, replicas=4, spec=rolling(0, 1) | patient),
        Case("min-ready-surge", RELEASE, spec=patient),
        Case("one-node", RELEASE, replicas=2, nodes=1),
        Case("one-node-one-pod", RELEASE, replicas=1, nodes=1, pre_stop=5),
        Case("stateful", RELEASE, kind=STATEFUL),
        Case("stateful-min-ready", RELEASE, kind=STATEFUL, spec=patient),
        Case("stateful-repaired", REPAIR, kind=STATEFUL),
        Case("stateful-parallel", REPAIR, kind=STATEFUL, spec={"podManagementPolicy": "Parallel"}),
        Case("stateful-partition", RELEASE, replicas=5, kind=STATEFUL, spec=partition),
        Case("apart", RELEASE, apart="node"),
        Case("apart-no-surge", RELEASE, apart="node", pre_stop=5, spec=rolling(0, 1)),
        Case("apart-both", RELEASE, replicas=4, nodes=4, apart="node", pre_stop=5),
        Case("apart-spare-node", RELEASE, nodes=4, apart="node", pre_stop=8),
        Case("apart-zones", RELEASE, nodes=6, zones=3, apart="zone"),
        Case("spread", RELEASE, spread="node"),
        Case("spread-zones", RELEASE, replicas=5, nodes=4, zones=2, spread="zone"),
    ]


def evictions() -> list[Case]:
    late_release = [*CRASH, Step(90, "release")]
    zone = [Step(20, "crash", list(range(6)))]
    return [
        Case("dead", CRASH, seconds=420),
        Case("dead-soon", CRASH, toleration=20),
        Case("dead-stateful", CRASH, toleration=20, kind=STATEFUL),
        Case("dead-apart", CRASH, toleration=20, apart="node"),
        Case("dead-apart-spare-node", CRASH, nodes=4, toleration=20, apart="node"),
        Case("dead-spread", CRASH, toleration=20, spread="node"),
        Case("dead-budget", CRASH, toleration=20, budget={"maxUnavailable": 0}),
        Case("dead-recreate", CRASH, toleration=20, spec=RECREATE),
        Case("dead-then-recreate", late_release, spec=RECREATE),
        Case("dead-then-release", late_release),
        Case("dead-then-stateful", late_release, kind=STATEFUL),
        Case("dead-zone", zone, seconds=220, replicas=12, nodes=12, zones=2, toleration=20),
        Case("dead-most", [Step(20, "crash", [0, 1, 2])], replicas=5, nodes=5, toleration=20),
        Case("dead-half", [Step(20, "crash", [0, 1, 2])], replicas=6, nodes=6, toleration=20),
        Case("cut", [Step(20, "cut", [0])], toleration=20),
        Case("drain", DRAIN),
        Case("drain-three", DRAIN, replicas=6, nodes=2, pre_stop=5),
        Case("drain-budget", DRAIN, replicas=6, nodes=2, startup=12, budget={"maxUnavailable": 1}),
        Case(
            "drain-percent", DRAIN, replicas=7, nodes=2, startup=7, budget={"minAvailable": "60%"}
        ),
        Case("drain-blocked", DRAIN, replicas=1, budget={"minAvailable": 1}),
        Case("drain-apart", DRAIN, apart="node"),
        Case("drain-spread", DRAIN, spread="node"),
        Case("drain-stateful", DRAIN, kind=STATEFUL, pre_stop=5),
    ]


def scalings() -> list[Case]:
    slow = behavior("scaleUp", policies=[policy("Pods", 1, 60)])
    both = [policy("Pods", 3, 30), policy("Percent", 50, 30)]
    least = behavior("scaleUp", policies=both, selectPolicy="Min")
    down = behavior("scaleDown", policies=both[1:], stabilizationWindowSeconds=60)
    never = behavior("scaleDown", selectPolicy="Disabled", stabilizationWindowSeconds=30)
    return [
        Case("scale", demand(0.66), replicas=2, autoscaler={}),
        Case("scale-limit", demand(0.47), seconds=240, replicas=2, cpu_limit=0.1, autoscaler={}),
        Case("scale-pods", demand(0.42), seconds=300, replicas=2, autoscaler=slow),
        Case("scale-least", demand(0.57), seconds=300, replicas=2, autoscaler=least),
        Case("scale-from-seven", [], seconds=400, replicas=7, autoscaler={}),
        Case("scale-down", [], replicas=10, autoscaler=down),
        Case("scale-disabled", [], replicas=6, autoscaler=never),
        Case("scale-apart", demand(0.42), replicas=2, nodes=4, apart="node", autoscaler={}),
    ]


def chosen() -> list[Case]:
    return releases() + evictions() + scalings()


def workload(name: str, draw: random.Random, constraint: str) -> Case:
    """A workload with a release. `constraint` is `apart`, `spread` or empty."""
    case = Case(name, RELEASE, replicas=draw.randint(2, 6), nodes=draw.randint(2, 5))
    case.zones = draw.randint(1, 2)
    case.startup = draw.randint(4, 14)
    case.pre_stop = draw.choice([0, 3, 8])
    if constraint == "apart":
        case.apart = "node"
        case.nodes = case.replicas + draw.randint(0, 1)
    elif constraint == "spread":
        case.spread = "node" if case.zones == 1 else "zone"
    return case


def drawn(seed: int) -> list[Case]:
    draw = random.Random(seed)
    cases = []
    for number in range(20):
        case = workload(f"drawn-{number}", draw, draw.choice(["", "", "apart", "spread"]))
        case.toleration = draw.randint(0, 40)
        case.spec = {"minReadySeconds": draw.choice([0, 0, 6])}
        if draw.random() < 0.2:
            case.kind = STATEFUL
        else:
            case.spec |= draw.choice(
                [{}, RECREATE, rolling(0, 1), rolling(2, 0), rolling("50%", 1)]
            )
        budgets: list[Object | None] = [None, {"maxUnavailable": 1}, {"minAvailable": "50%"}]
        case.budget = draw.choice(budgets)
        kind = draw.choice(["release", "release", "repair", "crash", "cut", "drain", "demand"])
        if kind == "repair":
            case.steps = REPAIR
        elif kind == "demand":
            case.steps = demand(draw.randint(20, 60) / 100)
            limit = policy("Pods", draw.randint(1, 4), draw.choice([30, 60]))
            case.autoscaler = draw.choice([{}, behavior("scaleUp", policies=[limit])])
        elif kind != "release":
            case.steps = [Step(20, kind, [case.first_node(draw.randrange(case.replicas))])]
        cases.append(case)
    return cases
