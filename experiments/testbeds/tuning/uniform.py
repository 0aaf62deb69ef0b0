"""The uniform policies that an engineer would try by hand, as stack files."""

from __future__ import annotations

import tomllib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

Table = dict[str, Any]

TIMEOUTS = ["1s", "2s", "5s"]
#: One retry at more levels would multiply to more attempts than a search may have.
RETRIED_LEVELS = 3


class Graph:
    """The calls of a scenario."""

    def __init__(self, scenario: Path) -> None:
        """Reads the file. A service that names no operation has one without a name."""
        model = tomllib.loads(scenario.read_text())
        self.entries: set[str] = {load["service"] for load in model["load"]}
        self.operations: dict[str, list[Table]] = {
            service["name"]: service.get("operation") or [{**service, "name": ""}]
            for service in model["service"]
        }

    def calls(self, service: str) -> Iterator[Table]:
        """The calls of all operations of a service."""
        return (call for own in self.operations[service] for call in own.get("call", []))

    def levels(self) -> dict[str, int]:
        """For each service behind the entries, the calls in the longest chain to it."""

        @cache
        def level(callee: str) -> int:
            def calls_it(caller: str) -> bool:
                return any(call["service"] == callee for call in self.calls(caller))

            callers = filter(calls_it, self.operations)
            return max((level(caller) + 1 for caller in callers), default=0)

        return {name: level(name) for name in self.operations if name not in self.entries}

    def writes(self, operation: Table) -> bool:
        """Whether an operation is a write, or leads to one."""
        for call in operation.get("call", []):
            named = self.operations[call["service"]]
            callee = next(own for own in named if call.get("operation", own["name"]) == own["name"])
            if not call.get("idempotent", True) or self.writes(callee):
                return True
        return not operation.get("idempotent", True)


def policy(graph: Graph, timeout: str, ejects: bool) -> str:
    """The overrides of a timeout between services, with one retry of reads at the first levels."""
    tables = []
    for service, level in graph.levels().items():
        ejection = "\noutlier = { enabled = true, consecutive = 10, ejected_share = 0.5 }"
        ejection += "\nbalancing.locality_failover = false"
        tables.append(f'to = "{service}"\ntimeout = "{timeout}"' + (ejection if ejects else ""))

        for operation in graph.operations[service] if level <= RETRIED_LEVELS else []:
            scope = f'\noperation = "{operation["name"]}"' if operation["name"] else ""
            retry = "retry = { attempts = 2, errors = true, timeouts = true, resets = true }"
            if not graph.writes(operation):
                tables.append(f'to = "{service}"{scope}\n{retry}')
    return "".join(f"\n[[override]]\n{table}\n" for table in tables)


def grid(scenario: Path) -> list[Path]:
    """Writes a stack file beside the scenario for each timeout, with and without ejection."""
    graph = Graph(scenario)
    files = []
    for timeout in TIMEOUTS:
        for ejects in (False, True):
            name = f"{scenario.stem}-{timeout}{'-ejecting' if ejects else ''}.toml"
            head = f'version = 1\nextends = "{scenario.stem}.stack.toml"\n'
            files.append(scenario.with_name(name))
            files[-1].write_text(head + policy(graph, timeout, ejects))
    return files
