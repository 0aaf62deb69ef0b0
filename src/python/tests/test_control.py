"""The Gymnasium environment of a controller."""

import signal
from pathlib import Path
from typing import Any

import gymnasium
import pytest
from gymnasium.utils.env_checker import check_env

import hms
from hms.control import Action, ControlEnv, Observation

# The load of the study in a fifth of its time, with a server that crashes.
SHORT = {
    "run": {"duration": "21min", "warmup": "60s", "running": True},
    "load.users.arrivals.period": "21min",
    "fault": [{"kind": "agent_crash", "at": "9min", "target": {"service": "server", "replica": 0}}],
}


def reactive(observation: Observation) -> Action:
    """The rule of brownout-reactive.rhai."""
    web, server = observation["web"], observation["server"]
    is_settled = server["ready"] == server["replicas"]
    if web["latency"] > 0.75:
        if is_settled and server["replicas"] < server["max_replicas"]:
            return {"replicas": {"server": server["replicas"] + 1}}
        return {"dimmer": {"server": max(0.0, server["dimmer"] - 0.25)}}
    if server["ready"] * (1.0 - server["utilization"]) > 1.0:
        if server["dimmer"] < 1.0:
            return {"dimmer": {"server": min(1.0, server["dimmer"] + 0.25)}}
        if is_settled and server["replicas"] > 1:
            return {"replicas": {"server": server["replicas"] - 1}}
    return {}


def utility(observation: Observation) -> float:
    web, server = observation["web"], observation["server"]
    if web["latency"] > 0.75:
        return 1.5 * min(0.0, web["rate"] - 67.4)
    return web["rate"] * (1.0 + 0.5 * server["dimmer"]) + (10 * (3 - server["replicas"]) if server["dimmer"] == 1 else 0)


def play(env: ControlEnv, observation: Observation) -> list[float]:
    rewards, has_ended = [], False
    while not has_ended:
        observation, reward, is_terminal, has_ended, _ = env.step(reactive(observation))
        assert observation in env.observation_space and not is_terminal
        rewards.append(reward)
    return rewards


@pytest.mark.parametrize("seed", [1, 2])
def test_the_same_controller_in_rhai_and_in_python_gives_the_same_run(seed: int) -> None:
    env = ControlEnv("brownout", set=SHORT, period=60, reward=utility)
    first, _ = env.reset(seed=seed)
    utilities = play(env, first)

    ours, scripted = env.result(), hms.run("brownout", set=SHORT, seed=seed)
    assert (ours.trace_hash, ours.objectives) == (scripted.trace_hash, scripted.objectives)
    assert sum(utilities) / len(utilities) == pytest.approx(scripted.figures["script.utility"], rel=1e-12)
    for name in ["control", "changes"]:
        assert ours.table(name).to_polars().equals(scripted.table(name).to_polars())
    assert {"replicas", "dimmer"} == {reason.split()[1] for reason in ours.table("changes").to_polars()["reason"]}


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "arguments",
    [
        {"scenario": "brownout", "set": SHORT},
        {"scenario": "small.toml", "period": 1, "settings": {"retry.attempts": gymnasium.spaces.Discrete(3, start=1)}},
    ],
)
def test_it_passes_the_checks_of_gymnasium(arguments: dict[str, Any]) -> None:
    env = gymnasium.make("hms/Control-v0", **arguments)
    check_env(env.unwrapped)
    flat, _ = gymnasium.wrappers.FlattenObservation(env).reset(seed=1)
    assert flat.shape == (12 * len(env.observation_space),)


def test_a_fork_meets_the_same_future_and_leaves_its_origin_alone() -> None:
    env = ControlEnv("brownout", set=SHORT | {"run.duration": "10min"}, period=60)
    observation, _ = env.reset(seed=5)
    same, other = env.fork(), env.fork()
    other.step({"dimmer": {"server": 0.5}})
    for one in [same, other, env]:
        play(one, observation)
    assert env.result().trace_hash == same.result().trace_hash != other.result().trace_hash


def test_the_default_reward_counts_the_failed_requests() -> None:
    env = ControlEnv("small.toml", stack="off", period=0.7)
    _, info = env.reset(seed=1)
    lost, has_ended = info["lost"], False
    while not has_ended:
        _, reward, _, has_ended, _ = env.step({})
        lost -= reward
    plain = hms.run("small.toml", stack="off")
    assert lost == plain.table("loads").to_polars()["failed"].sum() > 0
    assert env.result().objectives == plain.objectives


def test_a_period_that_the_end_cuts_short_gets_no_second_reward() -> None:
    env = ControlEnv("brownout", set=SHORT | {"run.duration": "150s", "fault": []}, period=60, reward=lambda _: 1)
    env.reset(seed=1)
    assert [env.step({})[1:4] for _ in range(2)] == [(1, False, False), (0, False, True)]


@pytest.mark.parametrize(
    ("action", "cause"),
    [
        ({"replicas": {"server": 1, "sever": 2}}, "no service `sever`.*at 60.000 s"),
        ({"replicas": {"server": 1}, "dimmer": {"server": 1.5}}, "from 0 to 1"),
        ({"replicas": {"server": 4}}, "1 to 3 replicas"),
        ({"replicas": {"server": "two"}}, "expected a number"),
        ({"settings": {"retry.attempts": True}}, "takes a whole number"),
        ({"server": {"replicas": 2}}, "expected a dict"),
        (2, "expected a dict"),
    ],
)
def test_a_wrong_action_is_explained_and_changes_nothing(action: Any, cause: str) -> None:
    env = ControlEnv("brownout", set=SHORT, period=60)
    env.reset(seed=1)
    with pytest.raises(hms.InputError, match=cause):
        env.step(action)
    observation, *_, info = env.step({})
    assert (info["time"], observation["server"]["replicas"]) == (120, 3)


def test_after_an_exception_it_is_ready_for_reset() -> None:
    env = ControlEnv("brownout", set={"run.duration": "30h"}, period=60, reward=lambda _: 1 / 0)
    with pytest.raises(hms.InputError, match="reset"):
        env.step({})
    first, _ = env.reset(seed=1)
    with pytest.raises(ZeroDivisionError):
        env.step({})
    assert env.reset(seed=1)[0] == first

    # Ctrl-C stops a run within a period.
    long = ControlEnv("brownout", set={"run.duration": "48h"}, period=86_400)
    earlier = signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.setitimer(signal.ITIMER_REAL, 0.2)
    with pytest.raises(KeyboardInterrupt):
        long.reset(seed=1)
    signal.signal(signal.SIGALRM, earlier)
    with pytest.raises(hms.InputError, match="reset"):
        long.step({})

    with pytest.raises(hms.InputError, match="period"):
        ControlEnv("small.toml", period=3600)


def test_a_run_keeps_the_figures_and_the_chart_of_its_controller() -> None:
    run = hms.run("brownout", set=SHORT)
    stored = run.save("out").table("figures").to_polars()
    assert dict(zip(stored["figure"], stored["value"], strict=True)) == run.figures
    run.plot("control").save("control.svg")
    assert "dimmer" in Path("control.svg").read_text()
