"""scripts/coverage.sh, branches.py and mutants.py on one small source, with one test that runs only part of it."""
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCE = "core/register/tag.c"
TEST = "unit.core.register.tag"
OTHER_SOURCE = "core/cluster/rescue.c"  # which that test does not run


def run(script, *words):
    return subprocess.run([ROOT / "scripts" / script, *words], capture_output=True, text=True, check=False)


class Mutants(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        recorded = run("coverage.sh", TEST)
        assert recorded.returncode == 0, recorded

    def test_only_branches_that_the_test_does_not_take_are_listed(self):
        listed = run("branches.py", SOURCE, OTHER_SOURCE, "--tests", TEST).stdout
        self.assertRegex(listed, rf"{OTHER_SOURCE}:\d+: never true: ")
        missed_count, count = map(int, re.findall(r"branches: (\d+) of (\d+)", listed)[0])
        self.assertLess(missed_count, count)

    def test_a_test_finds_mutants_and_passes_again_afterwards(self):
        before = (ROOT / SOURCE).read_bytes()
        self.assertRegex(run("mutants.py", SOURCE, "--tests", TEST).stdout, rf"{SOURCE}:\d+: .*: found by {TEST}")
        self.assertEqual((ROOT / SOURCE).read_bytes(), before)
        self.assertEqual(run("coverage.sh", TEST).returncode, 0)

    def test_a_mutant_that_no_test_runs_survives(self):
        planted = run("mutants.py", OTHER_SOURCE, "--tests", TEST, "--count", "1")
        self.assertIn("SURVIVED 0 of the 0 tests", planted.stdout)
        self.assertEqual(planted.returncode, 1)

    def test_a_seed_repeats_its_mutants(self):
        drawn = [run("mutants.py", OTHER_SOURCE, "--list", "--count", "5", "--seed", seed).stdout for seed in "112"]
        self.assertEqual(drawn[0], drawn[1])
        self.assertNotEqual(drawn[0].splitlines()[1:], drawn[2].splitlines()[1:])

    def test_a_file_that_is_no_source_is_refused(self):
        self.assertIn("is no C source of the product", run("mutants.py", "README.md").stderr)


if __name__ == "__main__":
    unittest.main()
