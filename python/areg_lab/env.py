"""
The environment for learning agents: tenants on the simulator, run by `areg-lab env` (docs/research/learning.md).

It needs NumPy. If Gymnasium is installed, OneTenant is a gymnasium.Env.
"""

from __future__ import annotations

import contextlib
import json
import os
import random
import select
import shutil
import subprocess
import weakref
from typing import TYPE_CHECKING, Any, Dict, Iterable, Mapping, TypeVar

import numpy as np

try:
    import gymnasium.spaces  # a mere folder of that name in the path has none
except ImportError:
    gymnasium = None

Array = Any  # NumPy is optional, so it has no types here
Infos = Dict[str, Dict[str, Any]]
_Self = TypeVar("_Self", bound="_Closing")


class EnvError(Exception):
    """The simulator could not start, or has stopped."""


class _Closing:
    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()
    for pipe in (process.stdin, process.stdout, process.stderr):
        with contextlib.suppress(OSError):
            assert pipe
            pipe.close()


class Tenants(_Closing):
    """
    All tenants of a file, or `only` one. Results are those of Gymnasium, as dictionaries by tenant.

    An action is a pair of positions in `codes` and `deadlines`. An observation has the values of `features`. An info
    has "ops", "on_time", "stored", "episode_p99", and with `advice` the advisor's action. A step may take up to
    `timeout` seconds.
    """

    def __init__(
        self, path: str | os.PathLike[str], *, only: str | None = None, advice: bool = True, timeout: float = 600
    ) -> None:
        program = shutil.which("areg-lab")
        if not program:
            raise EnvError("areg-lab is not in PATH; install areg, or add the bin folder of its build to PATH")
        file = os.fspath(path)
        command = [program, "env", f"./{file}" if file.startswith("-") else file]
        command += ([f"--only={only}"] if only else []) + ([] if advice else ["--no-advice"])
        # In a session of its own, Ctrl-C does not reach it. It ends with its input, even if this process is killed.
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         stderr=subprocess.PIPE, start_new_session=True)  # fmt: skip
        self._finalizer = weakref.finalize(self, _stop, self._process)
        self._timeout = timeout
        self._seeds = random.Random()
        about = self._ask(None)
        self.names: list[str] = about["tenants"]
        self.codes: list[str] = about["codes"]
        self.deadlines: list[str] = about["deadlines"]
        self.features: list[str] = about["features"]
        self.episode_steps: int = about["steps"]

    def _ask(self, request: dict[str, Any] | None) -> Any:
        process = self._process
        assert process.stdin and process.stdout and process.stderr
        if not self._finalizer.alive:
            raise EnvError("the environment is closed; make a new one")
        line = b"" if request is None else json.dumps(request).encode() + b"\n"
        try:
            with contextlib.suppress(BrokenPipeError):  # its last words follow
                process.stdin.write(line)
                process.stdin.flush()
            poll = select.poll()
            poll.register(process.stdout, select.POLLIN)
            if not poll.poll(self._timeout * 1000):
                raise EnvError(f"areg-lab env gave no answer in {self._timeout} s; lower the load, or raise timeout")
            line = process.stdout.readline()
            if not line.endswith(b"\n"):
                why = process.stderr.read().decode(errors="replace").strip().removeprefix("areg-lab: ")
                raise EnvError(why or f"areg-lab env has ended with status {process.wait()}")
        except BaseException:  # also Ctrl-C: the late answer would be taken for the next one
            self.close()
            raise
        answer = json.loads(line)
        if "error" in answer:
            raise ValueError(answer["error"].replace('{"reset":SEED}', "reset(seed=...)"))
        return answer

    @staticmethod
    def _observations(infos: Infos) -> dict[str, Array]:
        return {name: np.array(info.pop("observation"), dtype=np.float32) for name, info in infos.items()}

    def reset(self, seed: int | None = None) -> tuple[dict[str, Array], Infos]:
        """Begin an episode. Without a seed, it follows from the last one that was given."""
        infos = self._ask({"reset": self._seeds.getrandbits(63) if seed is None else int(seed)})["tenants"]
        if seed is not None:
            self._seeds.seed(int(seed))
        for info in infos.values():
            del info["reward"]
        return self._observations(infos), infos

    def step(
        self, actions: Mapping[str, Iterable[int]]
    ) -> tuple[dict[str, Array], dict[str, float], dict[str, bool], dict[str, bool], Infos]:
        """Observations, rewards, terminated (never), truncated and infos. A tenant without an action keeps its last."""
        answer = self._ask({"actions": {name: np.asarray(action).tolist() for name, action in actions.items()}})
        infos = answer["tenants"]
        rewards = {name: float(info.pop("reward")) for name, info in infos.items()}
        truncated = dict.fromkeys(infos, answer["truncated"])
        return self._observations(infos), rewards, dict.fromkeys(infos, False), truncated, infos

    def close(self) -> None:
        """End the simulator. Garbage collection does so, too."""
        self._finalizer()


if TYPE_CHECKING or not gymnasium:

    class _Env:
        pass

else:
    _Env = gymnasium.Env


class OneTenant(_Closing, _Env):
    """One tenant, by default the first. The advisor controls the others."""

    def __init__(self, path: str | os.PathLike[str], name: str | None = None, render_mode: None = None) -> None:
        if render_mode is not None:
            raise ValueError(f"this environment draws nothing, so render_mode must be None, not {render_mode!r}")
        self.tenants = Tenants(path)
        self.name = name or self.tenants.names[0]
        self._infos: Infos = {}
        if self.name not in self.tenants.names:
            self.close()
            raise ValueError(f'there is no tenant "{name}", only {", ".join(self.tenants.names)}')
        if gymnasium:
            shape = (len(self.tenants.features),)
            self.action_space = gymnasium.spaces.MultiDiscrete([len(self.tenants.codes), len(self.tenants.deadlines)])
            self.observation_space = gymnasium.spaces.Box(0, np.finfo(np.float32).max, shape, np.float32)

    def reset(self, *, seed: int | None = None, options: Any = None) -> tuple[Array, dict[str, Any]]:
        if gymnasium:
            gymnasium.Env.reset(self, seed=seed, options=options)
        observations, self._infos = self.tenants.reset(seed)
        return observations[self.name], self._infos[self.name]

    def step(self, action: Iterable[int]) -> tuple[Array, float, bool, bool, dict[str, Any]]:
        actions = {**{name: info["advice"] for name, info in self._infos.items()}, self.name: action}
        observations, rewards, _, truncated, self._infos = self.tenants.step(actions)
        return observations[self.name], rewards[self.name], False, truncated[self.name], self._infos[self.name]

    def close(self) -> None:
        self.tenants.close()
