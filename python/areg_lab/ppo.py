"""
Proximal policy optimisation in NumPy. Each tenant has an agent of its own: a network with one hidden layer, which gives
the odds of the codes, those of the deadlines, and the value of the state. The agents are the first axis of all arrays.
"""

from __future__ import annotations

import os
from typing import NamedTuple

import numpy as np

from .env import Array

HIDDEN_COUNT = 32
DISCOUNT = 0.8  # a change of code pays within a few steps
TRACE_DECAY = 0.7
CLIP = 0.2
VALUE_WEIGHT = 0.5
ENTROPY_WEIGHT = 0.02
LEARNING_RATE = 0.004
EPOCH_COUNT = 10

# Positions in an observation. The means of the other tenants follow a tenant's own features.
P99, RATE, VALUE_BYTES, CODE, OWN_COUNT = 0, 1, 3, 4, 7
DEADLINE_COUNT = 3


class Rollout(NamedTuple):
    """An episode, by agent and step. There is one more observation than actions."""

    observations: Array
    actions: Array
    rewards: Array


def _log_softmax(logits: Array) -> Array:
    shifted = logits - logits.max(-1, keepdims=True)
    return shifted - np.log(np.exp(shifted).sum(-1, keepdims=True))


class Agents:
    """With `sees_others`, the means of the other tenants are inputs, too."""

    def __init__(self, count: int, code_count: int, sees_others: bool, seed: int) -> None:
        self.code_count, self.sees_others = code_count, sees_others
        self.random = np.random.default_rng(seed)
        inputs = OWN_COUNT * (1 + sees_others) + code_count
        outputs = code_count + DEADLINE_COUNT + 1
        self.weights = [
            self.random.normal(0, inputs**-0.5, (count, inputs, HIDDEN_COUNT)),
            np.zeros((count, 1, HIDDEN_COUNT)),
            self.random.normal(0, 0.01, (count, HIDDEN_COUNT, outputs)),
            np.zeros((count, 1, outputs)),
        ]
        # Running moments of the inputs, and Adam's of the gradients.
        self.mean, self.square = np.zeros((count, 1, inputs)), np.ones((count, 1, inputs))
        self.moments = [(np.zeros_like(weight), np.zeros_like(weight)) for weight in self.weights]
        self.rollout_count = self.update_count = 0

    def _features(self, observations: Array) -> Array:
        features = observations[..., : OWN_COUNT * (1 + self.sees_others)].astype(float)
        for position in (P99, RATE, VALUE_BYTES):
            features[..., position::OWN_COUNT] = np.log1p(features[..., position::OWN_COUNT])
        return np.concatenate([features, np.eye(self.code_count)[observations[..., CODE].astype(int)]], -1)

    def inputs(self, observations: Array) -> Array:
        deviation = np.sqrt(np.maximum(self.square - self.mean**2, 0.01))
        return np.clip((self._features(observations) - self.mean) / deviation, -5, 5)

    def forward(self, inputs: Array) -> tuple[Array, list[Array], Array]:
        """The hidden layer, the log-probabilities of codes and of deadlines, and the values."""
        hidden = np.tanh(inputs @ self.weights[0] + self.weights[1])
        codes, deadlines, values = np.split(hidden @ self.weights[2] + self.weights[3], [self.code_count, -1], -1)
        return hidden, [_log_softmax(codes), _log_softmax(deadlines)], values[..., 0]

    def act(self, observations: Array, explores: bool = False) -> Array:
        """An action for each agent's observation: the most likely one, or with `explores` a sample."""
        _, heads, _ = self.forward(self.inputs(observations[:, None]))
        noisy = [head + self.random.gumbel(size=head.shape) if explores else head for head in heads]
        return np.concatenate([head.argmax(-1) for head in noisy], -1)

    @staticmethod
    def log_chance(heads: list[Array], actions: Array) -> Array:
        return sum(np.take_along_axis(head, actions[..., [i]], -1)[..., 0] for i, head in enumerate(heads))

    def gradients(self, inputs: Array, actions: Array, before: Array, advantages: Array, returns: Array) -> list[Array]:
        """Of the loss: minus the clipped objective and the entropy, plus the squared error of the values."""
        hidden, heads, values = self.forward(inputs)
        ratio = np.exp(self.log_chance(heads, actions) - before)
        is_free = np.where(advantages > 0, ratio < 1 + CLIP, ratio > 1 - CLIP)
        pull = (is_free * ratio * advantages)[..., None]
        parts = []
        for i, head in enumerate(heads):
            chances = np.exp(head)
            entropy = -(chances * head).sum(-1, keepdims=True)
            taken = np.eye(head.shape[-1])[actions[..., i]]
            parts.append(pull * (chances - taken) + ENTROPY_WEIGHT * chances * (head + entropy))
        outer = np.concatenate([*parts, 2 * VALUE_WEIGHT * (values - returns)[..., None]], -1) / inputs.shape[1]
        inner = outer @ self.weights[2].swapaxes(1, 2) * (1 - hidden**2)
        return [inputs.swapaxes(1, 2) @ inner, inner.sum(1, keepdims=True),
                hidden.swapaxes(1, 2) @ outer, outer.sum(1, keepdims=True)]  # fmt: skip

    def _descend(self, gradients: list[Array], rate: float) -> None:
        self.update_count += 1
        for weight, gradient, (first, second) in zip(self.weights, gradients, self.moments):
            first += 0.1 * (gradient - first)
            second += 0.001 * (gradient**2 - second)
            spread = np.sqrt(second / (1 - 0.999**self.update_count)) + 1e-8
            weight -= rate * first / (1 - 0.9**self.update_count) / spread

    def learn(self, rollout: Rollout, share_left: float) -> None:
        """Improve on an episode that these agents have explored. The learning rate falls with `share_left`."""
        inputs = self.inputs(rollout.observations)
        _, heads, values = self.forward(inputs)
        before = self.log_chance([head[:, :-1] for head in heads], rollout.actions)
        # Episodes are only truncated, so the last state has a value, too. The factor keeps values near 1.
        advantages = rollout.rewards * (1 - DISCOUNT) + DISCOUNT * values[:, 1:] - values[:, :-1]
        for step in reversed(range(advantages.shape[1] - 1)):
            advantages[:, step] += DISCOUNT * TRACE_DECAY * advantages[:, step + 1]
        returns = advantages + values[:, :-1]
        advantages = (advantages - advantages.mean(1, keepdims=True)) / (advantages.std(1, keepdims=True) + 1e-8)
        for _ in range(EPOCH_COUNT):
            gradients = self.gradients(inputs[:, :-1], rollout.actions, before, advantages, returns)
            self._descend(gradients, LEARNING_RATE * share_left)
        features = self._features(rollout.observations)
        self.rollout_count += 1
        self.mean += (features.mean(1, keepdims=True) - self.mean) / self.rollout_count
        self.square += ((features**2).mean(1, keepdims=True) - self.square) / self.rollout_count

    def save(self, path: str | os.PathLike[str]) -> None:
        np.savez(path, *self.weights, mean=self.mean, square=self.square, sees_others=self.sees_others)

    @classmethod
    def load(cls, path: str | os.PathLike[str]) -> Agents:
        with np.load(path) as file:
            weights = [file[f"arr_{i}"] for i in range(4)]
            agents = cls(len(weights[0]), weights[3].shape[-1] - DEADLINE_COUNT - 1, bool(file["sees_others"]), 0)
            agents.weights, agents.mean, agents.square = weights, file["mean"], file["square"]
        return agents
