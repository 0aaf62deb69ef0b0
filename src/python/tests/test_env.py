"""The environment for remediation policies."""

import pytest

import hms


@pytest.mark.parametrize("scenario", ["small.toml", "quickstart"])
def test_default_actions_give_the_plain_run(scenario: str) -> None:
    env = hms.Env(scenario)
    decision, info = env.reset(seed=3)
    rewards = []
    while decision:
        decision, reward, ended, _, _ = env.step(decision.default)
        rewards.append(reward)
        assert ended == (decision is None)
    plain = hms.run(scenario, seed=3)
    assert (env.result().trace_hash, env.result().objectives) == (plain.trace_hash, plain.objectives)
    load = plain.table("loads").to_polars().row(0, named=True)
    assert len(rewards) >= 2
    assert info["lost"] - sum(rewards) == load["started"] - load["succeeded"] - load["degraded"]


def test_each_action_is_carried_out_in_a_fork_of_its_own() -> None:
    env = hms.Env("small.toml", set={"fault[0]": None, "run.duration": "20s"})
    decision, _ = env.reset(seed=1)
    assert (decision.service, decision.cause, decision.default) == ("api", "hang", "restart")
    assert decision.actions == ("restart", "relocate", "isolate")
    lost = {}
    for action in decision.actions * 2:
        fork = env.fork()
        fork.step(action)
        assert lost.setdefault(action, fork.play()) == fork.lost
        assert fork.result().table("incidents").to_polars()["rungs"][0].startswith(action)
    assert env.decision == decision
    assert lost["isolate"] > 2 * lost["restart"]


def test_wrong_calls_are_explained() -> None:
    env = hms.Env("small.toml")
    with pytest.raises(hms.InputError, match="reset"):
        env.step("restart")
    env.reset()
    with pytest.raises(hms.InputError, match="choose one of restart"):
        env.step("rebuild")
    with pytest.raises(hms.InputError, match="not ended"):
        env.result()
    env.play()
    with pytest.raises(hms.InputError, match="has ended"):
        env.step("restart")
    with pytest.raises(hms.InputError, match="replayed"):
        env.result().save("out")
