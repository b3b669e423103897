"""
Trains PPO agents on the tenants of a file, and compares them with random actions and with the advisor.

    python3 -m areg_lab.learn tenants.cfg --steps 20000 -o learned
"""

from __future__ import annotations

import argparse
import contextlib
import importlib.util
import logging
import os
import pathlib
import statistics
import sys
import warnings
from typing import Any, Callable, NamedTuple

from .program import FAILED, INVALID, UNAVAILABLE, fail, write_file
from .run import Run, Table

if __name__ == "__main__":
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # the matrices are small
    if not importlib.util.find_spec("numpy"):
        sys.exit(fail(UNAVAILABLE, f"{sys.executable} has no NumPy: pip install numpy matplotlib; or apt-get install "
                      "python3-matplotlib, and use /usr/bin/python3"))  # fmt: skip

import numpy as np  # noqa: E402

from .env import Array, EnvError, Infos, Tenants  # noqa: E402
from .ppo import Agents, Rollout  # noqa: E402

RANDOM, ADVISOR, ALONE, OWN, MEANS = POLICIES = ("random", "advisor", "PPO alone", "PPO", "PPO with means")
ALL = "(mean)"  # as a tenant
TARGET_SEED_COUNT, TARGET_STEP_COUNT = 5, 20000
CURVE_POINT_COUNT = 10
DIFFERENCES = """\
SIMPPO (Qiu and others, SoCC 2022) gives each serverless function an agent that scales its containers on a real
platform. Here each tenant of a store chooses a code and a deadline, in a simulator. What is kept: one PPO agent for
each tenant, a reward for meeting a latency limit with few resources, and the mean of the others in place of their
states. Here the means are inputs of one small network, agents are rewarded only for their own tenant, and the set of
tenants is fixed. Random actions are a weak rival, because they change the code all the time; the advisor is a harder
one.
"""

Policy = Callable[[Array, Infos], Array]


class Result(NamedTuple):
    """A row of results.csv: means over the episodes of an evaluation."""

    policy: str
    tenant: str
    repeat: int
    reward: float
    on_time_share: float
    stored_values: float
    p99_over_limit: float


class Progress(NamedTuple):
    """A row of training.csv: the mean reward of all tenants since the previous row, while they explore."""

    policy: str
    repeat: int
    step: int
    reward: float


def play(envs: list[Tenants], policy: Policy, seed: int, step_count_max: int) -> tuple[Rollout, list[Infos]]:
    """One episode of the tenants of all these environments."""
    seen: dict[str, Array] = {}
    infos: Infos = {}
    for env in envs:
        for whole, part in zip((seen, infos), env.reset(seed)):
            whole.update(part)
    observations, actions, rewards, history = [np.array([*seen.values()])], [], [], list[Infos]()
    truncated: dict[str, bool] = {}
    while len(history) < step_count_max and not any(truncated.values()):
        actions.append(policy(observations[-1], infos))
        chosen = dict(zip(seen, actions[-1]))
        earned: dict[str, float] = {}
        infos = {}
        for env in envs:
            parts: Any = env.step({name: chosen[name] for name in env.names})
            wholes: Any = (seen, earned, {}, truncated, infos)
            for whole, part in zip(wholes, parts):
                whole.update(part)
        observations.append(np.array([*seen.values()]))
        rewards.append([*earned.values()])
        history.append(infos)
    return Rollout(*(np.stack(steps, 1) for steps in (observations, actions, rewards))), history


def train(envs: list[Tenants], policy: str, seed: int, step_count: int) -> tuple[Agents, list[Progress]]:
    """Training episodes have even seeds."""
    agents = Agents(sum(len(env.names) for env in envs), len(envs[0].codes), policy == MEANS, seed)
    seeds = np.random.default_rng(seed)
    rewards: list[float] = []
    while len(rewards) < step_count:
        left = step_count - len(rewards)
        rollout, _ = play(envs, lambda seen, _: agents.act(seen, explores=True), 2 * int(seeds.integers(2**62)), left)
        agents.learn(rollout, left / step_count)
        rewards += rollout.rewards.mean(0).tolist()
        if sys.stderr.isatty():
            print(f"seed {seed}, {policy}: step {len(rewards)} of {step_count}, reward {rollout.rewards.mean():.3f}",
                  end="\033[K\r", file=sys.stderr, flush=True)  # fmt: skip
    stride = -(-step_count // CURVE_POINT_COUNT)
    return agents, [Progress(policy, seed, min(at + stride, step_count), statistics.fmean(rewards[at : at + stride]))
                    for at in range(0, step_count, stride)]  # fmt: skip


def evaluate(env: Tenants, name: str, policy: Policy, seed: int, episode_count: int) -> list[Result]:
    """These episodes have odd seeds, the same for all policies."""
    seeds = np.random.default_rng([seed, 1]).integers(2**62, size=episode_count)
    episodes = [play([env], policy, 2 * int(half) + 1, env.episode_steps) for half in seeds]
    figures = []
    for index, tenant in enumerate(env.names):
        steps = [infos[tenant] for _, history in episodes for infos in history]
        op_count = sum(step["ops"] for step in steps)
        figures.append([
            np.concatenate([rollout.rewards[index] for rollout, _ in episodes]).mean(),
            sum(step["on_time"] for step in steps) / op_count if op_count else 1,
            statistics.fmean(step["stored"] for step in steps),
            statistics.fmean(history[-1][tenant]["episode_p99"] for _, history in episodes),
        ])  # fmt: skip
    figures.append(np.mean(figures, 0))
    return [Result(name, tenant, seed, *map(float, row)) for tenant, row in zip([*env.names, ALL], figures)]


def run_seed(given: argparse.Namespace, env: Tenants, seed: int) -> tuple[list[Result], list[Progress]]:
    results, curves = [], []
    random = np.random.default_rng([seed, 2])
    policies: dict[str, Policy] = {
        RANDOM: lambda seen, _: random.integers([len(env.codes), len(env.deadlines)], size=(len(seen), 2)),
        ADVISOR: lambda _, infos: np.array([info["advice"] for info in infos.values()]),
    }
    for name in POLICIES:
        if name not in policies:
            with contextlib.ExitStack() as stack:
                envs = [stack.enter_context(Tenants(given.file, only=only, advice=False))
                        for only in (env.names if name == ALONE else [""])]  # fmt: skip
                agents, curve = train(envs, name, seed, given.steps)
            agents.save(given.dir / f"{name.lower().replace(' ', '-')}-{seed}.npz")
            policies[name] = lambda seen, _: agents.act(seen)
            curves += curve
        results += evaluate(env, name, policies[name], seed, given.episodes)
        clear = "\033[K" if sys.stderr.isatty() else ""
        print(f"seed {seed}, {name}: reward {results[-1].reward:.3f}{clear}", file=sys.stderr, flush=True)
    return results, curves


def make_report(results: list[Result], step_count: int, episode_count: int) -> str:
    rows = {name: [row for row in results if (row.policy, row.tenant) == (name, ALL)] for name in POLICIES}
    seed_count = len(rows[MEANS])
    wins = {name: sum(a.reward > b.reward for a, b in zip(rows[MEANS], rows[name])) for name in POLICIES}
    is_met = wins[RANDOM] == seed_count and step_count <= TARGET_STEP_COUNT
    verdict = "missed" if not is_met else "met" if seed_count >= TARGET_SEED_COUNT else "not judged, for too few seeds"
    lines = ["# Learning agents", "",
             f"Seeds: {seed_count}. Steps of each training: {step_count}. New episodes to judge it: {episode_count}.",
             "", f"| policy | reward | range | on time | stored | p99 / limit | seeds in which {MEANS} is better |",
             "| --- | --- | --- | --- | --- | --- | --- |"]  # fmt: skip
    for name, seeds in rows.items():
        reward, on_time, stored, p99 = np.mean([row[3:] for row in seeds], 0)
        span = f"{min(row.reward for row in seeds):.3f} to {max(row.reward for row in seeds):.3f}"
        lines.append(f"| {name} | {reward:.3f} | {span} | {100 * on_time:.1f} % | {stored:.2f} | {p99:.2f} | "
                     f"{'' if name == MEANS else wins[name]} |")  # fmt: skip
    lines += ["", f"Target: {MEANS} beats random in {TARGET_SEED_COUNT} of {TARGET_SEED_COUNT} seeds, within "
              f"{TARGET_STEP_COUNT} steps each.", f"It did in {wins[RANDOM]} of {seed_count}: {verdict}.", "",
              "## How this differs from SIMPPO", "", DIFFERENCES]  # fmt: skip
    return "\n".join(lines)


def write_table(path: pathlib.Path, rows: list[Any]) -> None:
    """No cell needs quotes."""
    cells = [[f"{cell:.6g}" if isinstance(cell, float) else str(cell) for cell in row] for row in rows]
    write_file(path, "".join(",".join(line) + "\n" for line in [rows[0]._fields, *cells]).encode())


def draw_figures(directory: pathlib.Path) -> int:
    if not importlib.util.find_spec("matplotlib"):
        return fail(0, "there are no figures without matplotlib: apt-get install python3-matplotlib")
    logging.getLogger("matplotlib").setLevel(logging.ERROR)
    from .drawing import draw

    warnings.simplefilter("ignore")  # those of matplotlib do not help users
    code = 0
    for name, table, kind, x, y in (("reward", "results", "bars", "tenant", "reward"),
                                    ("p99", "results", "bars", "tenant", "p99_over_limit"),
                                    ("training", "training", "lines", "step", "reward")):  # fmt: skip
        run = Run(directory, Table(directory / f"{table}.csv"), [], parameters=["policy", x])
        plot = {"kind": kind, "title": "", "x": x, "y": y, "series": "policy", "bound": "", "op": "", "log_x": False,
                "log_y": False}  # fmt: skip
        drawn = draw(run, plot, ["svg", "pdf", "png"])
        for extension, data in drawn.files.items():
            write_file(directory / f"{name}.{extension}", data)
        if drawn.problem:
            code = fail(FAILED, f"figure {name}: {drawn.problem}")
    return code


def run_all(given: argparse.Namespace) -> int:
    """Tables and the report are written after each seed, so Ctrl-C loses only the present one."""
    results: list[Result] = []
    curves: list[Progress] = []
    code = 0
    with Tenants(given.file) as env:
        given.dir.mkdir(parents=True, exist_ok=True)
        if any(given.dir.iterdir()):
            return fail(INVALID, f"{given.dir} is not empty; remove it, or name another directory with -o")
        try:
            for seed in range(given.seed, given.seed + given.repeats):
                new_results, new_curves = run_seed(given, env, seed)
                results, curves = results + new_results, curves + new_curves
                write_table(given.dir / "results.csv", results)
                write_table(given.dir / "training.csv", curves)
                write_file(given.dir / "report.md", make_report(results, given.steps, given.episodes).encode())
        except KeyboardInterrupt:
            code = fail(FAILED, f"interrupted; {given.dir} has the seeds before {seed}; go on with --seed {seed} and "
                        "another -o")  # fmt: skip
    if not results:
        return code
    print(make_report(results, given.steps, given.episodes), end="")
    return draw_figures(given.dir) or code


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python3 -m areg_lab.learn", description=__doc__.split("\n")[1])
    parser.add_argument("file", help="the tenants; without such a file, tenants.cfg is the example of areg")
    parser.add_argument("-o", "--dir", type=pathlib.Path, default="learned", help="for the results (default: learned)")
    counts = {"steps": (3000, "of each training"), "repeats": (TARGET_SEED_COUNT, "seeds"),
              "episodes": (5, "of each evaluation"), "seed": (1, "the first seed")}  # fmt: skip
    for name, (default, text) in counts.items():
        parser.add_argument(f"--{name}", type=int, default=default, metavar="N", help=f"{text} (default: {default})")
    given = parser.parse_args(arguments)
    if min(given.steps, given.repeats, given.episodes, given.seed + 1) < 1:
        parser.error("--steps, --repeats and --episodes must be at least 1, and --seed at least 0")
    try:
        return run_all(given)
    except EnvError as error:
        return fail(FAILED, str(error))
    except OSError as error:
        return fail(FAILED, f"{error.filename or 'stdout'}: {error.strerror}")
    except KeyboardInterrupt:
        return FAILED


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
