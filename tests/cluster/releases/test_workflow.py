"""The workflow that calls .ci/run is valid. actionlint comes from conda-forge."""

import unittest

import harness


class Workflow(unittest.TestCase):
    def test_actionlint_accepts_it(self):
        actionlint = harness.conda_programs("actionlint", "actionlint") / "actionlint"
        harness.must(harness.run([actionlint, harness.SOURCE_DIR / ".github/workflows/test.yml"]))


if __name__ == "__main__":
    harness.main()
