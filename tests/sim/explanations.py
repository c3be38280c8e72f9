"""Tests what perdure-sim says about a failure: explanations.py PERDURE_SIM"""
import re
import unittest

from simulator_case import SimulatorTest

# The cluster gets no time to recover from the loss of two nodes.
STUCK = """description: "Two nodes are still starting when the work must be finished."
seed: 3
cluster { kind: "cluster" nodes: 3 }
time { chaos_ms: 3000 heal_ms: 1 }
swarm { none: true }
nemesis { at_ms: 1500 op { host_down { host: "n1" lasts_ms: 100000 } } }
nemesis { at_ms: 1500 op { host_down { host: "n2" lasts_ms: 100000 } } }
"""


class StuckCluster(SimulatorTest):
    def setUp(self):
        super().setUp()
        (self.folder / "stuck.txtpb").write_text(STUCK)

    def test_replay_shows_what_waits_and_the_view_of_each_node(self):
        output = self.simulate("replay", "stuck.txtpb", status=1)
        self.assertRegex(output, r"invocation inv_\w+ of \w+ in partition \d+ .* it waits for a leader")
        self.assertIn("n1: still starting", output)
        self.assertRegex(output, r"n3: not leading, epoch \d+, applied \d+")
        self.assertIn("last warnings:", output)

    def test_why_starts_from_what_is_stuck(self):
        output = self.simulate("replay", "stuck.txtpb", status=1)
        partition = re.search(r"unfinished:\n  partition (\d+) waits", output)[1]
        self.assertIn(f"partition={partition} ", self.simulate("why", "stuck.txtpb").splitlines()[1])

    def test_blame_cannot_tell_if_every_run_fails(self):
        self.assertIn("cannot tell", self.simulate("blame", "stuck.txtpb", "--tries", 2, status=2))


class StuckProcedure(SimulatorTest):
    def test_why_starts_from_the_partition_that_the_goal_names(self):
        (self.folder / "late.txtpb").write_text('description: "No replacement in time." seed: 1 '
                                                'cluster { kind: "replace_node" } limit { name: "variant" value: 0 } '
                                                'limit { name: "replace_after_ms" value: 300000 }')
        partition = re.search(r"partition (\d+) still has", self.simulate("replay", "late.txtpb", status=1))[1]
        self.assertIn(f"partition={partition}", self.simulate("why", "late.txtpb").splitlines()[1])


class Triggers(SimulatorTest):
    def run_with(self, mark):
        (self.folder / "own.txtpb").write_text(
            'description: "A test." reaches: "wal.opened" swarm { none: true } time { chaos_ms: 1000 } '
            'nemesis { at_ms: 10 op { process_crash { host: "n1" } } } '
            f'nemesis {{ on {{ mark: "{mark}" }} op {{ pause {{ host: "n1" lasts_ms: 10 }} }} }}')
        return self.simulate("run", "--scenario", "own.txtpb", "--seeds", 1)

    def test_one_that_never_fires_is_reported(self):
        self.assertNotIn("warning", self.run_with("wal.opened"))
        self.assertIn("at the mark wal.opend: nothing emitted it", self.run_with("wal.opend"))
        self.assertIn("at the mark wal.syncs: only a log event", self.run_with("wal.syncs"))


class ShrunkFailure(SimulatorTest):
    def setUp(self):
        super().setUp()
        failure = self.simulate("run", "--scenario", "journal_goes_on_after_failed_sync", "--seeds", 1, status=1)
        self.shrinking = self.simulate("shrink", self.first_token(failure), "--out", "small.txtpb")

    def test_shrink_shows_where_the_run_departs(self):
        self.assertRegex(self.shrinking, r"without its last fault, the run passes. That fault is:\n.*write_errors")
        self.assertRegex(self.shrinking, r"runs first differ at [\d.]+ s\nonly with the fault:\n.*journal.recovered")
        self.simulate("trace", "small.txtpb", "--html", "run.html")
        self.assertRegex((self.folder / "run.html").read_text(), r'"departure":"without its last fault')

    def test_blame_finds_the_scheduled_fault(self):
        self.assertRegex(self.simulate("blame", "small.txtpb"), r"became inevitable between .*\n.*⚡ write_errors")


if __name__ == "__main__":
    unittest.main()
