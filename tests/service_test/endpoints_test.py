"""Tests TypeScript and Python services that call each other: endpoints_test.py PERDURE_SIM [unittest's arguments]"""
import json
import re
import shlex
import subprocess
import sys
import unittest

import sdks
from simulator_case import HERE, SIMULATOR, SimulatorCase

sys.path.append(str(sdks.ROOT / "tests/sql"))
import servers


def run(*commands: str) -> str:
    return " ".join(f"--run {shlex.quote(command)}" for command in commands)


class SeveralEndpoints(SimulatorCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.shop = sdks.node(HERE / "shop.ts", cls.class_folder())
        cls.bank = sdks.python(HERE / "bank.py")
        cls.both = run(cls.shop, cls.bank)

    def test_they_call_each_other_and_share_a_clock_through_a_restart(self) -> None:
        self.expect(0, f"test {self.both} --client Shop/buy --seeds 7 --restarts strict --json out.jsonl", "7 passed")
        self.assertTrue(any("endpoint.restarts" in result["marks"] for result in self.results()))

    def test_each_has_its_own_url_and_protocol_mode(self) -> None:
        urls = f"--endpoint {servers.free_port()} --endpoint {servers.free_port()}"
        self.expect(0, f"test {run(self.shop + ' --http1', self.bank)} {urls} --client Shop/buy --seed-range 2:3 "
                       "--json out.jsonl")
        self.assertIn("endpoint.streams", self.results()[0]["marks"])

    def test_a_deadlock_between_them_is_recorded_replayed_and_shrunk(self) -> None:
        cycle = "Shop/0 → Bank → Shop/0|Bank → Shop/0 → Bank"
        self.expect(1, f"test {self.both} --client Shop/refund --clients 1", cycle)
        recording = self.recording()
        self.expect(1, f"replay {recording}", cycle, "replayed exactly")
        self.expect(1, f"replay {recording} {run(self.bank, self.shop)}", "it fails as recorded")
        self.expect(0, f"shrink {recording} {self.both} --out small.json", cycle)
        self.expect(64, f"replay {recording} {run(self.shop)}", "recorded run has 2 endpoints")
        recording.write_text(json.dumps(json.loads(recording.read_text()) | {"manifests": []}))
        self.expect(64, f"replay {recording}", "a manifest is missing")

    def test_an_upgrade_replaces_the_endpoint_that_has_its_services(self) -> None:
        upgrade = f"--upgrade-run {shlex.quote(self.shop + ' --v2')}"
        self.expect(1, f"test {run(self.bank, self.shop)} {upgrade} --client Shop/buy --no-shrink",
                    r"cannot replay Shop/\d/buy")
        self.expect(1, f"replay {self.recording()}", "upgrade-mismatch", "replayed exactly")

    def test_time_passes_during_a_slow_closure_of_the_second(self) -> None:
        self.expect(0, f"test {self.both} --client Bank/slow --clients 1 --seed-range 2:3")

    def test_serve_registers_each(self) -> None:
        with subprocess.Popen([SIMULATOR, "serve", *shlex.split(self.both), "--seed", "1"], cwd=self.folder,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as simulator:
            ingress = int(re.search(r"ingress=\S+:(\d+)", simulator.stdout.readline())[1])
            self.assertEqual(servers.post(ingress, "/Shop/a/buy", {})[0], 200)
            self.assertIn("passed", simulator.communicate("")[0])

    def test_errors_name_the_command(self) -> None:
        self.expect(4, f"test {self.both} --client Bank/crash", r"bank.py'?`:\nits process exited with code 3")
        self.expect(64, f"test {run(self.shop, self.shop + ' --v2')} --client Shop/buy",
                    "both `.*` and `.* --v2` serve Shop")

    def test_flags_that_do_not_fit_together_are_refused(self) -> None:
        recording = HERE / "recording_of_format_2.json"
        for command in ("test --client A/b", "serve", "check-upgrade --from .", f"replay {recording}",
                        f"shrink {recording}"):
            for flags, message in [("--run true --run true --endpoint 0", "2 --run and 1 --endpoint do not pair up"),
                                   ("--run true --run ''", "is empty"),
                                   ("--run true " * 17, "at most 16"),
                                   ("--run true --upgrade-run true --upgrade-run false", "--upgrade-run")]:
                with self.subTest(command=command, flags=flags):
                    self.expect(64, f"{command} {flags}", message)


if __name__ == "__main__":
    unittest.main()
