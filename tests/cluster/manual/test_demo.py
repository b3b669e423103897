"""scripts/demo.sh runs to its end, and its history is linearizable."""

import unittest

import harness
from harness import SOURCE_DIR


class Demo(unittest.TestCase):
    def run_demo(self, *flags):
        return harness.run([str(SOURCE_DIR / "scripts" / "demo.sh"), *flags], seconds_max=300)

    def test_hosts_and_codes_change_under_load_and_no_operation_fails(self):
        result = self.run_demo("--quick", "--bin", harness.BIN_DIR)
        text = result.stdout.decode()
        self.assertEqual(result.returncode, 0, text + result.stderr.decode())
        for configuration in ("c1 ec:3+2", "c2 ec:3+2 on s1 s2 s6 s4 s7", "c3 ec:6+3"):
            self.assertIn(configuration, text)
        self.assertRegex(text, r"shards on each host: .*s13:1\d ")  # about 16 * 9 / 11
        self.assertRegex(text, r"the hosts store [12]\.\d\d bytes")  # 9 / 6, and what they have not dropped yet
        self.assertRegex(text, r"[1-9]\d* operations .*; 0 failed without effect, 0 of unknown outcome")
        self.assertIn("linearizable by versions, and by values alone", text)

    def test_a_flag_that_is_not_there_is_refused(self):
        self.assertEqual(self.run_demo("--fast").returncode, 2)


if __name__ == "__main__":
    harness.main()
