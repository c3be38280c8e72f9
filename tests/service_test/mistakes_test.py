"""Tests that `perdure-sim test` finds the common mistakes with its default options, and passes their corrections.

    mistakes_test.py PERDURE_SIM [unittest's arguments]

SEEDS in the environment sets how many seeds the corrections must pass.
"""
import shlex
import unittest

import sdks
from simulator_case import HERE, SEEDS, SimulatorCase


class InEachLanguage:
    def finds(self, arguments, *patterns, seeds="1:26"):
        report = self.expect(1, f"test --run {shlex.quote(self.services)} --seed-range {seeds} {arguments}", *patterns)
        replay = self.expect(1, f"replay {self.recording()}", "replayed exactly, without the endpoint")
        self.assertIn(report[report.index("failed with"):report.index("perdure-sim replay")], replay)

    def finds_mismatch(self, handler, *patterns):
        self.finds(f"--client Test/{handler} --no-shrink", rf"Test/{handler} #\d+ is not deterministic", *patterns)

    def passes(self, arguments, *patterns):
        first = 4  # The seeds 4 and 6 are the first that restart the service and that keep pace.
        self.expect(0, f"test --run {shlex.quote(self.services + ' --fixed')} {arguments} "
                       f"--seed-range {first}:{first + int(SEEDS)}", f"\n{SEEDS} passed, 0 failed", *patterns)

    def test_the_languages_own_race(self):
        self.finds_mismatch("race")

    def test_the_order_in_which_calls_complete(self):
        self.finds_mismatch("gather")

    def test_the_languages_own_timer(self):
        self.finds_mismatch("timeout")

    def test_a_variable_that_a_closure_assigns(self):
        self.finds_mismatch("closure")

    def test_a_value_that_differs_between_processes(self):
        self.finds_mismatch("memory", "1 service restart")

    def test_the_clock_outside_of_a_run(self):
        self.finds_mismatch("clock")

    def test_corrected_handlers_pass(self):
        self.passes("--client Test/all --clients 1 --restarts strict", r"[1-9]\d* streaming", "service restart")


class Python(InEachLanguage, SimulatorCase):
    @classmethod
    def setUpClass(cls):
        cls.services = sdks.python(HERE / "mistakes.py")


class TypeScript(InEachLanguage, SimulatorCase):
    OVERLAP = "--setup Test/setup --client Test/overlap --check Test/checkRows"
    CANCEL = "--client Test/book --check Test/checkSeats --cancel 'Test/b*'"

    @classmethod
    def setUpClass(cls):
        cls.services = sdks.node(HERE / "mistakes.mjs", cls.class_folder())

    def test_closures_that_overlap(self):
        self.finds(self.OVERLAP, "a row is lost")

    def test_corrected_closures_pass_although_a_restart_empties_their_fake(self):
        self.passes(self.OVERLAP)

    def test_a_missing_compensation(self):
        self.finds(f"{self.CANCEL} --no-shrink", "a seat is still held", r"Test/book #\d: is cancelled")
        self.recording().unlink()
        # Seed 4 fails first, but its cancellation comes in a step that only its cut response causes.
        self.finds(f"{self.CANCEL} --no-shrink", "a seat is still held", seeds="5:26")
        # `test` itself would stop shrinking after 30 s, which a slow machine needs for a few restarts.
        self.expect(0, f"shrink {self.recording()} --run {shlex.quote(self.services)} --budget 3600",
                    "after:  1 cancellation\n")

    def test_corrected_compensation_passes(self):
        self.passes(self.CANCEL, "cancellation")

    def test_a_failure_says_that_the_clock_stood_still(self):
        self.finds("--client Test/lease --no-process-clock", "the lease has not expired", "clock")


if __name__ == "__main__":
    unittest.main()
