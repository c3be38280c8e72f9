"""Tests `perdure-sim sweep` from the outside: sweeps.py PERDURE_SIM"""
import json
import re
import unittest

from simulator_case import SimulatorTest


class Sweeps(SimulatorTest):
    def branches(self, scenario, *options):
        self.simulate("sweep", "--scenario", scenario, "--json", "branches.json", *options)
        results = map(json.loads, (self.folder / "branches.json").read_text().splitlines())
        return {result["branch"]: result["digest"] for result in results}

    def test_a_forked_branch_is_the_run_that_its_token_replays(self):
        for scenario in ("seal", "election", "takeover", "journal"):
            branches = self.branches(scenario, "--branches", 3)
            self.assertEqual(len(set(branches.values())), 4)  # The trunk is one of them.
            for branch, digest in branches.items():
                self.assertIn(f"digest {digest}", self.simulate("replay", f"S2-unknown-none-{scenario}@{branch}-1"))

    def test_the_number_of_jobs_changes_no_branch(self):
        self.assertEqual(self.branches("seal", "--branches", 20), self.branches("seal", "--branches", 20, "--jobs", 3))

    def test_it_runs_the_branches_that_it_lists(self):
        options = ("--repeats", 1)
        listing = self.simulate("sweep", "--scenario", "journal", "--list-steps", *options)
        listed = {f"{step}:{fault}" for step, faults in re.findall(r"^ *(\d+) +\d+\.\d+ .*\n +(.*)$", listing, re.M)
                  for fault in faults.split()}
        self.assertEqual(set(self.branches("journal", *options)), listed | {"0"})

    def test_a_failing_branch_replays_and_shrinks(self):
        token = self.first_token(self.simulate("sweep", "--scenario", "journal_answers_before_sync", status=1))
        self.assertRegex(token, r"@[1-9]\d*:")
        self.assertIn("failed: acked-is-durable", self.simulate("replay", token, status=1))
        shrinking = self.simulate("shrink", token, "--out", "small.txtpb")
        self.assertIn("after:  a second fault, 0 scheduled faults", shrinking)
        self.assertIn("failed: acked-is-durable", self.simulate("run", "--schedule", "small.txtpb", status=1))

    def test_a_branch_is_not_a_scenario_to_sweep(self):
        self.assertIn("is one branch", self.simulate("sweep", "--scenario", "seal@3:crash:n1", status=64))


if __name__ == "__main__":
    unittest.main()
