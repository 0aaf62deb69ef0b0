# %% [markdown]
# # Train a controller
#
# In the scenario `brownout`, up to three servers make the optional content of a web page. A server takes two minutes to start,
# and a *dimmer* decides how many pages get that content. Here an agent learns how many servers to run, and how far to dim.
#
# To keep the training short, the load rises to 70 requests a second and falls again in 30 minutes, in place of 105.

# %%
import numpy
from matplotlib import pyplot

import hms
from hms.control import Action, ControlEnv, Observation

SHORT = {"run": {"duration": "30min", "running": True}, "load.users.arrivals.period": "30min"}


def utility(observation: Observation) -> float:
    """The revenue of a period, with a bonus for saved servers. A period that is slower than 0.75 s costs."""
    web, server = observation["web"], observation["server"]
    if web["latency"] > 0.75:
        return 1.5 * min(0.0, web["rate"] - 67.4)
    bonus = 10 * (3 - server["replicas"]) if server["dimmer"] == 1 else 0
    return web["rate"] * (1 + 0.5 * server["dimmer"]) + bonus


env = ControlEnv("brownout", set=SHORT, period=60, reward=utility)
env.action_space

# %% [markdown]
# ## The agent
#
# Its state is the load in steps of 10 requests a second, and whether that is rising. For each state it keeps the mean return of
# each action.
#
# A real system could try only one action at a time. Here `fork` tries all against the same future: each copy holds its action for
# three periods, which is long enough for a new server to start.

# %%
ACTIONS: list[Action] = [
    {"replicas": {"server": servers}, "dimmer": {"server": dimmer}} for servers, dimmer in [(3, 1), (2, 1), (1, 1), (3, 0.75)]
]
returns: dict[tuple[int, bool], list[list[float]]] = {}


def state_of(observation: Observation, before: Observation) -> tuple[int, bool]:
    """The load, and whether it is rising."""
    rate = observation["web"]["rate"]
    return int(rate // 10), bool(rate >= before["web"]["rate"])


def best(state: tuple[int, bool]) -> Action:
    """The action with the highest mean return; in a new state, all servers and all content."""
    return ACTIONS[numpy.mean(returns.get(state, [[1, 0, 0, 0]]), axis=0).argmax()]


def try_out(fork: ControlEnv, action: Action) -> float:
    """The return of holding an action for three periods."""
    total = 0.0
    for _ in range(3):
        _, reward, _, has_ended, _ = fork.step(action)
        total += reward
        if has_ended:
            break
    return total


def play(seed: int, *, learns: bool = False, fixed: Action | None = None) -> float:
    """The mean utility of a run of the agent, or of a fixed configuration."""
    observation, _ = env.reset(seed=seed)
    before, rewards, has_ended = observation, [], False
    while not has_ended:
        state, before = state_of(observation, before), observation
        if learns:
            returns.setdefault(state, []).append([try_out(env.fork(), action) for action in ACTIONS])
        observation, reward, _, has_ended, _ = env.step(fixed or best(state))
        rewards.append(reward)
    return float(numpy.mean(rewards))


[play(seed, learns=True) for seed in (1, 2)]

# %% [markdown]
# ## On held-out seeds
#
# The rival is the best of the same four configurations, held for the whole run. Both meet the same requests on six seeds that the
# training has not used, so the differences are paired.

# %%
fixed = max(ACTIONS, key=lambda action: play(1, fixed=action))
held_out = range(101, 107)
of_fixed = [play(seed, fixed=fixed) for seed in held_out]
of_agent = [play(seed) for seed in held_out]

gain, low, high = hms.statistics.t_interval(numpy.subtract(of_agent, of_fixed))
assert low > 0
print(f"{numpy.mean(of_fixed):.1f} for {fixed}")
print(f"{numpy.mean(of_agent):.1f} for the agent: {gain:+.1f} (95 % CI {low:+.1f} to {high:+.1f})")

pyplot.plot(["fixed", "agent"], [of_fixed, of_agent], "o-")
pyplot.ylabel("mean utility of a period")
# %% [markdown]
# The last run shows what it has learned: it saves servers at low load, and starts them before the latency rises.

# %%
env.result().plot("control")
