"""A Gymnasium environment whose agent is the controller of a run."""

from __future__ import annotations

import copy
from collections.abc import Callable, Mapping
from numbers import Real
from typing import Any, TypeAlias

from hms import _native
from hms._arguments import Location, Settings, as_seed, optional, overrides
from hms.errors import InputError
from hms.runs import Run

with optional("gymnasium"):
    import gymnasium
    import numpy
    from gymnasium import spaces

Observation: TypeAlias = dict[str, dict[str, Any]]
"""For each service, what a script's `control` sees of it, such as `observation["web"]["latency"]`."""

Action: TypeAlias = Mapping[str, Mapping[str, Any]]
"""Such as `{"replicas": {"web": 3}, "dimmer": {"ads": 0.5}, "settings": {"retry.attempts": 2}}`. What it lacks stays."""

_KINDS = ("replicas", "dimmer", "settings")
_METRICS = _native.ControlledRun.metrics()
_COUNTS = ("replicas", "ready", "measured", "starting", "min_replicas", "max_replicas")
# A bound of what has none, which tools can still scale by.
_LARGE = float(numpy.finfo(numpy.float32).max)


class ControlEnv(gymnasium.Env[Observation, Action]):
    """A run that stops at the end of every period. The agent takes the place of `control` in the stack's script.

    The same seed and actions give the same run, and that of a script which takes these actions.

    Args:
        scenario: As in `hms.run`, like `stack` and `set`.
        period: Simulated seconds of a step.
        reward: Rates the observation of a period. By default, the reward is minus the client requests that fail in it.
        settings: The space of each setting that belongs to the action space.
    """

    def __init__(
        self,
        scenario: Location,
        *,
        stack: Location | None = None,
        set: Settings | None = None,
        period: float = 15.0,
        reward: Callable[[Observation], float] | None = None,
        settings: Mapping[str, spaces.Space[Any]] | None = None,
    ) -> None:
        self._inputs = _native.Inputs(scenario, stack, overrides(set), "changes")
        self._period, self._reward = _number("period", period), reward
        self._current: _native.ControlledRun | None = None

        services = _native.ControlledRun(self._inputs, 1, self._period).services()
        self._names = [name for name, *_ in services]
        self.observation_space = _dict({name: _space_of_service(most) for name, _, most, _ in services})
        actions: dict[str, Mapping[str, spaces.Space[Any]]] = {
            "replicas": {
                name: spaces.Discrete(most - fewest + 1, start=fewest) for name, fewest, most, _ in services if most > fewest
            },
            "dimmer": {name: _number_up_to(1.0) for name, *_, has_dimmer in services if has_dimmer},
            "settings": settings or {},
        }
        self.action_space = _dict({kind: _dict(inner) for kind, inner in actions.items() if inner})

    @property
    def _run(self) -> _native.ControlledRun:
        if self._current is None:
            raise InputError("no run is under way: call reset()")
        return self._current

    def reset(self, *, seed: int | None = None, options: dict[str, Any] | None = None) -> tuple[Observation, dict[str, Any]]:
        """Begin the run of a seed, by default of a random one, and return the observation of its first period and the info."""
        self._current = None
        super().reset(seed=None if seed is None else as_seed(seed))
        self._seed = int(self.np_random.integers(2**63)) if seed is None else as_seed(seed)
        return self._advance(_native.ControlledRun(self._inputs, self._seed, self._period))

    def step(self, action: Action) -> tuple[Observation, float, bool, bool, dict[str, Any]]:
        """Carry out the action, and simulate a period.

        Returns its observation, the reward, False, whether the run has ended, and the info with `seed`, `time` and `lost`.
        If the run ends within the period, the observation is the last one again, and your `reward` is not paid for it twice.

        Raises:
            InputError: The action is not possible. Nothing has changed then.
        """
        run = self._run
        began, lost, has_ended = run.progress()
        if has_ended:
            raise InputError("the run has ended: call reset()")

        run.act(*_checked(action))
        observation, info = self._advance(run)
        reward = lost - info["lost"]
        if self._reward:
            is_whole = info["time"] - began > self._period - 1e-6
            reward = self._reward(observation) if is_whole else 0
        return observation, float(reward), False, run.progress()[2], info

    def _advance(self, run: _native.ControlledRun) -> tuple[Observation, dict[str, Any]]:
        # After an exception, the run is somewhere within a period.
        self._current = None
        run.advance()
        self._current = run

        time, lost, _ = run.progress()
        services = zip(self._names, run.observation(), strict=True)
        observation = {name: dict(zip(_METRICS, map(numpy.asarray, values), strict=True)) for name, values in services}
        return observation, {"seed": self._seed, "time": time, "lost": lost}

    def fork(self) -> ControlEnv:
        """An independent copy, which will meet the same faults and requests."""
        other = copy.copy(self)
        other._current, other.np_random = self._run.fork(), copy.deepcopy(self.np_random)
        return other

    def result(self) -> Run:
        """Objectives, tables and charts of the run that has ended."""
        return Run(self._run.result(), replayable=False)


def _dict(parts: Mapping[str, spaces.Space[Any]]) -> Any:
    return spaces.Dict(list(parts.items()))


def _number_up_to(high: float) -> spaces.Box:
    return spaces.Box(0.0, high, shape=(), dtype=numpy.float64)


def _space_of_service(most: int) -> Any:
    highs = {"errors": 1.0, "dimmer": 1.0} | dict.fromkeys(_COUNTS, float(most))
    return _dict({metric: _number_up_to(highs.get(metric, _LARGE)) for metric in _METRICS})


def _plain(value: object) -> object:
    """The value of a scalar of numpy, or of an array with one item."""
    return value.item() if isinstance(value, numpy.ndarray | numpy.generic) and value.size == 1 else value


def _number(name: str, value: object) -> float:
    if not isinstance(number := _plain(value), Real):
        raise InputError(f"{name} is {value!r}: expected a number")
    return float(number)


def _checked(action: Action) -> tuple[list[tuple[str, float]], list[tuple[str, float]], list[tuple[str, bool | float | str]]]:
    """The replicas, dimmers and settings of an action."""
    if not isinstance(action, Mapping) or not all(kind in _KINDS and isinstance(action[kind], Mapping) for kind in action):
        raise InputError(f'the action is {action!r}: expected a dict like {{"replicas": {{"web": 2}}}}, with keys of {_KINDS}')

    def numbers(kind: str) -> list[tuple[str, float]]:
        return [(str(name), _number(f"{kind} of {name}", value)) for name, value in action.get(kind, {}).items()]

    def setting(name: str, value: object) -> bool | float | str:
        return plain if isinstance(plain := _plain(value), bool | str) else _number(name, value)

    settings = [(str(name), setting(name, value)) for name, value in action.get("settings", {}).items()]
    return numbers("replicas"), numbers("dimmer"), settings


gymnasium.register("hms/Control-v0", entry_point="hms.control:ControlEnv")
