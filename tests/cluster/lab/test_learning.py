"""The environment for learning agents: areg-lab env, its Python classes, and the learner."""

import csv
import importlib.util
import json
import os
import signal
import subprocess
import sys
import unittest

import harness
from harness import IS_SLOW, SOURCE_DIR, slow

PYTHON_DIR = SOURCE_DIR / "python"
# Debian's NumPy belongs to the system's Python.
PYTHON = sys.executable if importlib.util.find_spec("numpy") else "/usr/bin/python3"
os.environ |= {"PATH": f"{harness.BIN_DIR}:{os.environ['PATH']}", "PYTHONPATH": str(PYTHON_DIR),
               "MPLCONFIGDIR": str(harness.WORK_DIR / "matplotlib"), "OPENBLAS_NUM_THREADS": "1"}

# A write of "bulk" takes a disk for 32 ms with repl:3, and for a third of that with rs:5,3.
TENANTS = """steps = 20; storage_weight = 0.1; codes = [ "rs:5,3", "repl:3" ];
cluster : { delay = "1ms"; disk = "1MB/s"; };
tenants = ( { name = "small"; limit = "30ms"; keys = 2; loads = ( { rate = 20; reads = 0; value = "100B"; } ); },
            { name = "bulk"; limit = "100ms"; keys = 4; loads = ( { rate = 40; reads = 0; value = "32kB"; } ); } );
"""
IDLE = """steps = 10; codes = [ "repl:3", "rs:5,3" ];
tenants = ( { name = "a"; limit = "1s"; keys = 1; loads = ( { rate = 2; value = "10B"; } ); } );
"""


class Learning(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("learning")).dir
        self.file = self.dir / "tenants.cfg"

    def env(self, text, lines, *flags):
        self.file.write_text(text)
        stdin = b"".join((line if isinstance(line, bytes) else json.dumps(line).encode()) + b"\n" for line in lines)
        return harness.run([harness.program("areg-lab"), "env", str(self.file), *flags], stdin=stdin)

    def talk(self, text, lines, flags=("--no-advice",)):
        """The replies, without the description."""
        result = self.env(text, lines, *flags)
        self.assertEqual((result.returncode, result.stderr), (0, b""))
        return [json.loads(line) for line in result.stdout.splitlines()[1:]]

    def python(self, code, python=PYTHON):
        result = harness.run([python, "-B", "-c", code], cwd=self.dir, seconds_max=120)
        self.assertEqual(result.returncode, 0, result.stderr.decode())

    def test_a_seed_and_actions_give_the_same_episode_whatever_came_before(self):
        random = harness.seeded_random()
        seed = random.getrandbits(64)
        steps = [{"actions": {"small": [random.randrange(2), random.randrange(3)]}} for _ in range(5)]
        text = TENANTS.replace("{ rate = 20;", '{ run = "400ms"; rate = 5; value = "1B"; }, { run = "400ms";')
        replies = self.talk(text, [{"reset": seed}, *steps, {"reset": seed ^ 1}, *steps, {"reset": seed}, *steps])
        self.assertEqual(replies[:6], replies[12:])
        self.assertNotEqual(replies[:6], replies[6:12])
        self.assertEqual(replies[:6], self.talk(text, [{"reset": seed}, *steps]))

    def test_one_tenants_code_slows_down_another(self):
        def last_step(bulk_code):
            replies = self.talk(TENANTS, [{"reset": 1}, *[{"actions": {"bulk": [bulk_code, 0]}}] * 20])
            self.assertEqual([reply["truncated"] for reply in replies], [False] * 20 + [True])
            return replies[-1]["tenants"]

        coded, copied = last_step(0), last_step(1)
        self.assertGreater(copied["small"]["episode_p99"], 3 * coded["small"]["episode_p99"])
        self.assertEqual((coded["bulk"]["stored"], copied["bulk"]["stored"]), (1.66667, 3))
        self.assertLess(copied["bulk"]["reward"], 0)
        bulk = coded["bulk"]
        self.assertAlmostEqual(bulk["reward"], bulk["on_time"] / bulk["ops"] - 0.1 * 5 / 3, 5)
        self.assertEqual(copied["bulk"]["observation"][1:7], [40, 0, 32000, 1, 0, 0])
        self.assertEqual(copied["small"]["observation"][7:], copied["bulk"]["observation"][:7])

    def test_a_deadline_helps_against_a_full_disk(self):
        text = """codes = [ "repl:3" ]; cluster : { disk = "10MB/s"; }; tenants = (
            { name = "small"; limit = "200ms"; keys = 64; loads = ( { rate = 50; reads = 0; value = "100B"; } ); },
            { name = "bulk"; limit = "1s"; keys = 32; loads = ( { rate = 100; reads = 0; value = "300kB"; } ); } );"""

        def p99(deadline):
            replies = self.talk(text, [{"reset": 1}, *[{"actions": {"small": [0, deadline]}}] * 6])
            return replies[-1]["tenants"]["small"]["episode_p99"]

        self.assertLess(2 * p99(1), p99(0))

    def test_a_slow_change_is_pending_costs_both_codes_and_ignores_other_codes(self):
        steps = [{"actions": {"a": [1, 0]}}, {"actions": {"a": [0, 2]}}]
        state = self.talk(IDLE + 'cluster : { delay = "100ms"; };', [{"reset": 1}, *steps])[-1]["tenants"]["a"]
        self.assertEqual((state["observation"][4:7], state["stored"]), ([1, 2, 1], 4.66667))

    def test_operations_that_never_end_count_as_late(self):
        text = IDLE.replace('"1s"', '"1ms"').replace("rate = 2", "rate = 100") + 'cluster : { delay = "150ms"; };'
        state = self.talk(text, [{"reset": 1}, {"actions": {}}])[-1]["tenants"]["a"]
        self.assertEqual((state["on_time"], state["reward"], state["observation"][0]), (0, -0.3, 200))

    def test_an_episode_is_truncated_before_the_simulator_runs_out_of_configurations(self):
        steps = [{"actions": {"a": [1 - step % 2, 0]}} for step in range(130)]
        replies = self.talk(IDLE.replace("steps = 10", "steps = 1000"), [{"reset": 1}, *steps, {"reset": 1}])
        self.assertEqual([reply["step"] for reply in replies if reply.get("truncated")], [124])
        self.assertIn("begin one with", replies[125]["error"])
        self.assertEqual(replies[-1], replies[0])

    def test_the_advice_is_the_cheapest_code_that_is_fast_enough(self):
        text = IDLE.replace("rate = 2;", "rate = 2; reads = 0;") + 'cluster : { delay = "1ms"; delay_max = "9ms"; };'
        for limit, advice in (('"1s"', [1, 1]), ('"10ms"', [0, 1])):
            self.assertEqual(self.talk(text.replace('"1s"', limit), [{"reset": 1}], ())[0]["tenants"]["a"]["advice"],
                             advice)

    def test_bad_lines_get_errors_and_change_nothing(self):
        bad = [b"", b"[]", b"\xff\0", b'{"reset":-1}', b'{"reset":1,"actions":{}}', b'{"actions":[1]}', b" " * 9000,
               b'{"actions":{"\xff":[0,0]}}', {"actions": {"a": [1, 0], "b": [0, 0]}},
               *({"actions": {"a": action}} for action in ([2, 0], [0, 3], [0], [0, 0, 0], [0.5, 0], {}, "x"))]
        random = harness.seeded_random()
        whole = b'{"actions":{"a":[1,0]}}'
        bad += [whole[:random.randrange(len(whole) - 1)] + bytes([random.randrange(11, 256)]) for _ in range(200)]
        replies = self.talk(IDLE, [{"actions": {}}, {"reset": 1}, *bad, {"actions": {}}])
        self.assertEqual([list(reply) for reply in replies[:1] + replies[2:-1]], [["error"]] * (len(bad) + 1))
        self.assertEqual(replies[10]["error"], 'there is no tenant "b", only a')
        self.assertEqual(replies[-1], self.talk(IDLE, [{"reset": 1}, {"actions": {}}])[-1])

    def test_bad_files_are_refused_with_their_line(self):
        for good, bad, message in (
            ("steps", "stepz", ':1: unknown'), ('"repl:3"', '"rs:3,5"', ":1: code 2 must be"),
            ("0.1", '"much"', ":1: storage_weight must be"), ('"1MB/s"', "7", ":2: disk must be"),
            ('delay = "1ms"', 'delay = "2ms"; delay_max = "1ms"', ":2: delay_max is below"),
            ('limit = "30ms";', "", ":3: limit must be"), ("rate = 20", "rate = 0", ":3: "),
            ('( { rate = 20; reads = 0; value = "100B"; } )', "( )", ":3: loads must be a list"),
            ('"bulk"', '"small"', ":4: each tenant needs its own name"), ('"bulk"', '"a\\"b"', ":4: each tenant"),
        ):
            result = self.env(TENANTS.replace(good, bad), [])
            self.assertEqual((result.returncode, result.stdout), (2, b""), bad)
            self.assertIn(f"{self.file}{message}", result.stderr.decode())
        result = self.env(TENANTS.replace("1MB/s", "1kB/s"), [{"reset": 1}])
        self.assertEqual(result.returncode, 1)
        self.assertIn(b"try smaller values", result.stderr)

    def test_the_classes_play_the_shipped_example_and_leave_no_process(self):
        self.python("""if True:
            import os, unittest
            from areg_lab.env import EnvError, Tenants
            test = unittest.TestCase()
            with Tenants("tenants.cfg", advice=False) as env:
                test.assertRaisesRegex(ValueError, r"with reset\\(seed", env.step, {})
                test.assertEqual([*env.reset(3)[0]], ["web", "cart", "photos", "backup"])
                test.assertRaisesRegex(ValueError, "action of web", env.step, {"web": [9, 0]})
                seen, rewards, _, truncated, _ = env.step({"web": (2, 1)})
                test.assertEqual((seen["web"][4:6].tolist(), truncated["web"], len(rewards)), ([2, 1], False, 4))
            test.assertRaisesRegex(EnvError, "closed", env.reset)
            test.assertRaisesRegex(EnvError, "missing.cfg", Tenants, "missing.cfg")
            test.assertEqual(Tenants("tenants.cfg", only="cart").names, ["cart"])
            test.assertRaises(ChildProcessError, os.wait)""")

    def test_agents_learn_what_depends_on_the_others_only_if_they_see_them(self):
        self.python("""if True:
            import numpy as np
            from areg_lab.ppo import Agents, Rollout
            random = np.random.default_rng(1)
            for sees_others in (False, True):
                agents = Agents(2, 2, sees_others, 1)
                for _ in range(30):
                    seen = np.zeros((2, 101, 14))
                    wanted = seen[..., 9] = random.integers(2, size=(2, 101))
                    actions = np.stack([agents.act(seen[:, step], explores=True) for step in range(100)], 1)
                    agents.learn(Rollout(seen, actions, 1.0 * (actions[..., 0] == wanted[:, :100])), 1)
                agents.save("agents.npz")
                agents = Agents.load("agents.npz")
                share = np.mean([agents.act(seen[:, step])[:, 0] == wanted[:, step] for step in range(100)])
                assert share == 1 if sees_others else share < 0.7, share""")

    def learner(self, *flags):
        self.file.write_text(IDLE)
        return [PYTHON, "-B", "-m", "areg_lab.learn", str(self.file), "-o", str(self.dir / "out"), "--episodes", "1",
                *flags]

    @slow
    def test_the_learner_finds_the_cheaper_code_and_keeps_its_seeds_after_ctrl_c(self):
        process = harness.start(self.learner("--steps", "600", "--repeats", "1000"))
        self.addCleanup(process.kill)
        while not (line := process.stderr.readline()).startswith(b"seed 2"):
            self.assertTrue(line.startswith(b"seed 1"), line)
        process.send_signal(signal.SIGINT)
        report, errors = process.communicate(timeout=120)
        self.assertEqual(process.returncode, 1)
        self.assertIn(b"interrupted", errors)
        self.assertIn(b"not judged", report)
        with open(self.dir / "out/results.csv") as file:
            rewards = {row["policy"]: row["reward"] for row in csv.DictReader(file) if row["repeat"] == "1"}
        self.assertEqual({name for name, reward in rewards.items() if reward == "0.833333"},
                         {"advisor", "PPO alone", "PPO", "PPO with means"})
        for name in ("reward.svg", "p99.pdf", "training.png", "report.md", "ppo-with-means-1.npz"):
            self.assertGreater((self.dir / "out" / name).stat().st_size, 500)
        self.assertIn(b"is not empty", harness.run(self.learner()).stderr)

    def test_a_missed_target_is_reported(self):
        self.python("""if True:
            from areg_lab.learn import ALL, MEANS, POLICIES, Result, make_report
            for losing, steps, verdict in ((9, 20000, "5 of 5: met"), (3, 10, "4 of 5: missed"), (9, 20001, "missed")):
                rows = [Result(name, ALL, seed, float(name == MEANS and seed != losing), 1, 1, 1)
                        for name in POLICIES for seed in range(5)]
                assert verdict in make_report(rows, steps, 1), verdict""")

    @unittest.skipUnless(IS_SLOW, "installs Gymnasium; set AREG_TEST_SLOW=1")
    def test_one_tenant_passes_the_checks_of_gymnasium(self):
        prefix = harness.WORK_DIR / "gymnasium"
        if not (prefix / "bin/python").exists():
            subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", "gymnasium"], check=True,
                           timeout=500)
        self.python("""if True:
            import gymnasium, warnings
            from gymnasium.utils.env_checker import check_env
            from areg_lab.env import OneTenant
            warnings.simplefilter("error")
            gymnasium.register("Tenant-v0", OneTenant)
            with gymnasium.make("Tenant-v0", path="tenants.cfg", name="cart", render_mode=None) as env:
                check_env(env.unwrapped)""", str(prefix / "bin/python"))


if __name__ == "__main__":
    harness.main()
