"""Tests `perdure-sim sweep` from the outside: sweeps.py PERDURE_SIM"""
import json
import os
import re
import signal
import subprocess
import time
import unittest

from simulator_case import SIMULATOR, SimulatorTest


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

    def test_procedures_run_the_code_that_they_are_named_for(self):
        for scenario, mark in (("relocation", "probe.log.tail_relocated"), ("renewal", "log.renewed"),
                               ("raft_compaction", "raft.compacted"), ("replace_node", "node.snapshot.fetched")):
            self.simulate("run", "--scenario", scenario, "--seeds", 2, "--extend-to", 20, "--require", mark)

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

    def test_a_branch_has_its_token_in_the_json_report(self):
        self.simulate("sweep", "--scenario", "journal_answers_before_sync", "--fail-fast", "--json", "r.json", status=1)
        tokens = [json.loads(line).get("token") for line in (self.folder / "r.json").read_text().splitlines()]
        self.assertIn("failed: acked-is-durable", self.simulate("replay", next(filter(None, tokens)), status=1))

    def test_blame_does_not_name_a_time_before_the_second_fault(self):
        token = self.first_token(self.simulate("sweep", "--scenario", "journal_answers_before_sync", status=1))
        injected = float(re.search(r"([\d.]+) .*⚡ second fault", self.simulate("replay", token, status=1))[1])
        self.assertGreaterEqual(float(re.search(r"between [\d.]+ s and ([\d.]+) s", self.simulate("blame", token))[1]),
                                injected)

    def test_it_says_what_the_time_budget_has_left_out(self):
        output = self.simulate("sweep", "--scenario", "takeover,election", "--time-budget", "500ms", "--junit", "r.xml")
        self.assertRegex(output, r"takeover: (the time budget ended after the first \d+ of|not swept)")
        self.assertIn("election: not swept", output)
        self.assertEqual((self.folder / "r.xml").read_text().count("<skipped"), 2)

    def test_an_interrupted_campaign_writes_its_reports(self):
        for words in (("sweep", "--seeds", "9999"), ("run", "--seeds", "999999")):
            lines, junit = self.folder / f"{words[0]}.json", self.folder / f"{words[0]}.xml"
            command = [SIMULATOR, *words, "--scenario", "seal", "--json", lines, "--junit", junit]
            with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as campaign:
                while campaign.poll() is None and not (lines.exists() and lines.stat().st_size):
                    time.sleep(0.01)
                os.killpg(campaign.pid, signal.SIGINT)
                self.assertRegex(campaign.communicate()[0], r"interrupted.*\n[1-9]\d* passed, 0 failed")
            self.assertEqual(campaign.returncode, 130)
            self.assertIn("</testsuites>", junit.read_text())

    def test_it_accepts_other_spellings(self):
        self.assertIn("22 passed", self.simulate("sweep", "--scenario", "Seal, wal-rollover", "--branches", "010"))

    def test_it_refuses_options_that_would_do_nothing(self):
        for words, status, cause in ((("--branches", 0), 64, "neither a number"), (("--seeds", 0), 64, "is empty"),
                                     (("--list-steps", "--json", "a"), 64, "excludes"),
                                     (("--json", "a", "--junit", "./a"), 4, "a file of its own")):
            self.assertIn(cause, self.simulate("sweep", "--scenario", "seal", *words, status=status))


class SweptFiles(SimulatorTest):
    def sweep(self, text, *options, reaches="wal.opened", status=0):
        (self.folder / "own.txtpb").write_text(f'description: "A test." reaches: "{reaches}" {text}')
        return self.simulate("sweep", "--scenario", "own.txtpb", "--branches", 30, *options, status=status)

    def test_a_forbidden_fault_is_left_out(self):
        listing = self.sweep('cluster { kind: "seal" } swarm { forbid: "pause" forbid: "host_down" }', "--list-steps")
        self.assertNotRegex(listing, "pause:|death:")

    def test_a_required_mark_counts(self):
        self.assertIn("check its spelling", self.sweep('cluster { kind: "seal" }', reaches="wal.opend", status=5))

    def test_a_cluster_that_is_too_small_is_refused(self):
        self.assertIn("needs 3 to 9", self.sweep('cluster { kind: "takeover" nodes: 1 }', status=4))

    def test_random_faults_are_said_to_have_no_effect(self):
        self.assertIn("only `forbid` applies", self.sweep('cluster { kind: "seal" } swarm { always: "pause" }'))


if __name__ == "__main__":
    unittest.main()
