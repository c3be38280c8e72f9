"""Check that the nightly driver keeps its budget and that failures of the parts reach its exit status."""
import contextlib
import io
import json
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import nightly
import parts
from run import ROOT, Failure, Part, Run


class NightlyTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.script("dev", f'echo "$PRESET $*" >> {self.root}/calls; [ "$2" != broken ]')

    def script(self, name, body):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def run_for(self, seconds):
        return Run(build=self.root, directory=self.root, seed=1, jobs=2, deadline=time.monotonic() + seconds)

    def main(self, argv, table):
        output = io.StringIO()
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            try:
                status = nightly.main(argv, table, self.root)
            except SystemExit as stop:
                status = stop.code
        return status, output.getvalue()

    def test_a_part_is_built_and_gets_its_budget_and_seed(self):
        def report(run):
            return f"{round(run.seconds_left() / 60)} minutes, seed {run.seed}"

        table = [Part("one", "2h", "asan", ("target",), report, packages=("tool",)), Part("two", "1s", "", (), report)]
        self.assertIn("one passed: 120 minutes, seed 7", self.main(["one", "--seed", "7"], table)[1])
        self.assertEqual((self.root / "calls").read_text(), "asan install tool\nasan build target\n")
        status, output = self.main(["one", "--budget", "5m"], table)
        self.assertEqual(status, 0)
        self.assertIn("one passed: 5 minutes", output)

    def test_the_asan_build_has_the_flags_of_check_asan(self):
        self.script("dev", f'[ "$1" != build ] || echo "$PRESET $STRICT" >> {self.root}/calls')
        with mock.patch.dict("os.environ", STRICT=""):
            self.main([], [Part(preset, "1s", preset, (), lambda run: "ran") for preset in ("asan", "fuzz")])
        self.assertEqual((self.root / "calls").read_text(), "asan yes\nfuzz \n")

    def test_a_failed_part_or_build_fails_the_run_but_does_not_stop_it(self):
        table = [Part("fails", "1s", "release", (), lambda run: run.require("log", "sh", "-c", "echo why; exit 3")),
                 Part("unbuilt", "1s", "release", ("broken",), lambda run: "ran"),
                 Part("passes", "1s", "release", (), lambda run: "ran")]
        status, output = self.main([], table)
        self.assertEqual(status, 1)
        self.assertIn("why\n", output)
        self.assertIn("./dev build broken failed", output)
        self.assertTrue(output.endswith("1 passed, 2 failed\n"), output)

    def test_the_parts_are_listed_and_a_seed_can_follow_from_the_commit(self):
        table = [Part(name, "1s", "release", (), lambda run: f"seed {run.seed}") for name in ("one", "two")]
        self.assertEqual(self.main(["--list"], table), (0, '["one", "two"]\n'))
        (self.root / "engine/build_info").mkdir(parents=True)
        (self.root / "engine/build_info/archive_commit.txt").write_text("00000ff0123\n")
        with mock.patch.object(nightly, "ROOT", self.root):
            self.assertIn("one passed: seed 256\n", self.main(["one", "--seed", "commit"], table)[1])
        if (ROOT / ".git").exists():
            commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True)
            self.assertEqual(nightly.parse_seed("commit"), int(commit[:7], 16) + 1)

    def test_each_night_has_new_seeds(self):
        self.assertNotIn("--seed", (ROOT / ".github/workflows/nightly.yml").read_text())
        table = [Part("one", "1s", "release", (), lambda run: f"seed {run.seed}")]
        self.assertGreater(len({self.main(["one"], table)[1] for _ in range(3)}), 1)

    def test_a_race_is_reported_although_its_test_passed(self):
        (self.root / "CTestTestfile.cmake").write_text("add_test(cluster/racy ./racy)\nadd_test(tests/net/calm true)\n")
        self.script("racy", "true")
        self.assertIn("1 tests with real servers", parts.tsan(self.run_for(0)))
        self.script("racy", 'path=${TSAN_OPTIONS#log_path=}; echo data race > "${path%%:*}.1"')
        with self.assertRaisesRegex(Failure, "data race"):
            parts.tsan(self.run_for(0))

    def test_bad_arguments_are_refused(self):
        for argv, message in [(["typo"], "unknown part 'typo'"), (["--budget", "10"], "'10' is not a duration"),
                              (["--budget", "0s"], "'0s' is not a duration"), (["--seed", "0"], "--seed is 0")]:
            status, output = self.main(argv, parts.PARTS)
            self.assertEqual(status, 2)
            self.assertIn(message, output)

    def test_a_command_and_its_children_are_stopped_at_the_limit(self):
        outcome = self.run_for(1).execute("log", "sh", "-c", "(sleep 1; echo late) & wait", limit=0.2)
        self.assertIsNone(outcome.status)
        time.sleep(1.5)
        self.assertEqual(outcome.output(), "")

    def test_a_test_that_failed_before_the_budget_ended_is_reported(self):
        tests = self.root / "CTestTestfile.cmake"
        tests.write_text("add_test(good true)\nadd_test(endless sleep 600)\n")
        self.assertEqual(parts.run_ctest(self.run_for(3), 3), 1)
        tests.write_text("add_test(bad false)\nadd_test(endless sleep 600)\n")
        with self.assertRaisesRegex(Failure, "bad .*Failed"):
            parts.run_ctest(self.run_for(3), 3)

    def test_long_simulations_leave_time_for_the_other_tests_under_asan(self):
        (self.root / "CTestTestfile.cmake").write_text("".join(
            f"add_test(scenarios/long{n} sleep 600)\nadd_test(tests/net/short{n} true)\n" for n in range(8)))
        self.script("perdure-sim", "echo '3 passed, 0 failed'")
        self.assertEqual(parts.asan(self.run_for(6)), "8 tests, 0 tests of simulations, 3 seeds, starting at 1000")

    def test_a_campaign_without_seeds_fails(self):
        self.script("perdure-sim", "echo '0 passed, 0 failed'")
        with self.assertRaisesRegex(Failure, "no seeds finished"):
            parts.seeds(self.run_for(1))

    def test_a_mutant_that_was_missed_before_the_budget_ended_is_reported(self):
        def stop_after(verdict):
            report = json.dumps({"plants": [{"id": "D11", "verdict": verdict}]})
            self.script("perdure-sim", f"echo '{report}' > {self.root}/batch1.json; sleep 600")
            return parts.mutants(self.run_for(2))

        self.assertRegex(stop_after("found"), r"^1 mutants of \d+")
        self.assertRaises(Failure, stop_after, "missed")

    def test_a_crash_of_one_fuzz_target_is_reported(self):
        for source in (ROOT / "tests/fuzz").glob("*_fuzz.cpp"):
            self.script(f"tests/fuzz/{source.stem}", "echo '#50 DONE cov: 7'")
        self.assertIn("sql: 50 inputs, 7 edges", parts.fuzz(self.run_for(1)))
        self.script("tests/fuzz/sql_fuzz", "echo heap-use-after-free; exit 1")
        with self.assertRaisesRegex(Failure, "heap-use-after-free"):
            parts.fuzz(self.run_for(1))


if __name__ == "__main__":
    unittest.main()
