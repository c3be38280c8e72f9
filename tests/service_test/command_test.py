"""Tests `perdure-sim test` as users run it: command_test.py PERDURE_SIM [unittest's arguments]

SEEDS in the environment sets how many seeds the correct services must pass.
"""
import contextlib
import http.server
import json
import os
import pathlib
import re
import select
import shlex
import shutil
import socket
import subprocess
import sys
import threading
import unittest
import unittest.mock
import xml.etree.ElementTree

import sdks
from simulator_case import HERE, SEEDS, SIMULATOR, SimulatorCase

sys.path.append(str(sdks.ROOT / "tests/cluster"))
import ports

MANIFEST = json.dumps({"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 5,
                       "services": [{"name": "Mock", "ty": "SERVICE", "handlers": [{"name": "go"}]}]}).encode()


@contextlib.contextmanager
def mock_endpoint(manifest, status=200, body=b""):
    class Handler(http.server.BaseHTTPRequestHandler):
        def respond(self, code, content):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.send_response(code)
            self.send_header("content-length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

        def do_GET(self):
            self.respond(200, manifest)

        def do_POST(self):
            self.respond(status, body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.handle_error = lambda *_: None  # the simulator tries HTTP/2 first, and hangs up
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield str(server.server_port)
        finally:
            server.shutdown()


class Command(SimulatorCase):
    @classmethod
    def setUpClass(cls):
        cls.services = sdks.node(pathlib.Path(__file__).with_name("services.mjs"), cls.class_folder())
        cls.url = cls.enterClassContext(cls.endpoint())

    @classmethod
    @contextlib.contextmanager
    def endpoint(cls, *flags):
        with subprocess.Popen([*shlex.split(cls.services), "--own-port", *flags], stdout=subprocess.PIPE,
                              text=True) as process:
            try:
                yield f"http://127.0.0.1:{int(process.stdout.readline())}"
            finally:
                process.kill()

    def expect_test(self, status, arguments, *patterns):
        output = self.expect(status, f"test --endpoint {self.url} {arguments}", *patterns)
        self.assertLessEqual(len(output.splitlines()), 20, output)
        return output

    def started(self, flags=""):
        return shlex.quote(f"{self.services} {flags}")

    def test_correct_services_pass(self):
        self.expect(0, f"test --run {self.started()} --client Good/all --clients 1 --check Good/check --seeds {SEEDS}",
                    f"\n{SEEDS} passed, 0 failed")

    def test_a_clock_that_cannot_be_moved_is_reported_and_no_result_is_altered(self):
        self.expect_test(1, "--client Good/time --clients 1", "days slept: 0", "clock could not be moved")
        self.expect_test(0, "--client Good/timers --clients 1 --seeds 1", "clock could not be moved")

    def test_the_clock_of_a_process_never_runs_backwards(self):
        output = self.expect(0, f"test --run {self.started()} --client Good/later --clients 1 --seeds 3 --restarts off")
        self.assertNotIn("restarts before each run", output)

    def test_a_slow_closure_times_out(self):
        self.expect_test(0, "--client Good/slow --clients 1 --seed-range 2:4")

    def test_http1_only_endpoint_on_a_port_of_its_own(self):
        self.expect(0, f"test --run {self.started('--http1 --own-port')} --client Good.large --seeds 2", "2 passed")

    def test_correct_python_services_pass(self):
        command = shlex.quote(sdks.python(pathlib.Path(__file__).with_name("services.py")))
        self.expect(0, f"test --run {command} --client Good/all --clients 1 --seeds {SEEDS}", f"\n{SEEDS} passed")

    def test_correct_go_services_pass(self):
        command = shlex.quote(shlex.join(sdks.prepare("go")) + " $PORT")
        calls = self.calls('Greeter/greet "k{client}"', "Signup/w{client}/run/send", 'Signup/w{client}/click "yes"',
                           "Greeter/refuse")
        self.expect(0, f"test --run {command} {calls} --clients 2 --seeds {SEEDS}",
                    f"\n{2 * int(SEEDS)} calls ended with a terminal error")

    def test_a_go_module_that_follows_the_manual_builds_without_the_tarball(self):
        manual = (sdks.ROOT / "docs/user/test_runners.md").read_text()
        steps = re.search(r"## Go\n.*?```sh\n(.*?)```", manual, re.DOTALL)[1]
        installed = shutil.copytree(sdks.ROOT / "packaging/go", self.folder / "installed")
        (self.folder / "app").mkdir()
        (self.folder / "app/app_test.go").write_text('package app\n\nimport _ "perdure/simtest"\n')
        script = (f"go() {{ {shlex.join(sdks.GO)} \"$@\"; }}; printf 'module app\\ngo 1.27.0\\n' >go.mod\n"
                  f"{steps.replace('/usr/local/share/perdure/go', str(installed))}rm -r {installed}; go mod tidy")
        subprocess.run(["sh", "-ec", script], cwd=self.folder / "app", check=True)

    def test_correct_session_object_passes(self):
        command = shlex.quote(shlex.join(sdks.prepare("python")) + " $PORT")
        calls = self.calls("Basket/a/put {client}", "Basket/a/prices")
        output = self.expect(0, f"test --run {command} {calls} --clients 2 --seeds {SEEDS}", f"\n{SEEDS} passed")
        self.assertNotIn("terminal error", output)

    def test_terminal_errors_are_listed_and_give_no_verdict_by_themselves(self):
        listed = r" \d+  Bad/refuse: .*no <coffee>"
        for call in ("Bad/refuse", "Bad/refuse/send"):
            self.assertNotIn("passed", self.expect_test(4, f"{self.calls(call)} --seeds 2", listed, "no verdict"))
            self.expect_test(0, f"{self.calls(call, 'Store/a/add 1')} --seeds 2", listed, "2 calls ended")

    def test_a_limit_applies(self):
        test = f"{self.calls('Bad/delegate', 'Store/a/add 1')} --seeds 1"
        self.expect_test(0, test)
        self.expect_test(1, test + """ --admin 'PUT /limits/services/Store {"concurrency": 1}'"""
                                   " --admin 'POST /services/Store/pause'", "never-finishes", "Store/a/add")
        self.expect_test(4, test + """ --admin 'PUT /limits/services/Store {"concurrency": "x"}'""", "status 4")

    def test_a_wrong_admin_request_is_named_and_not_blamed_on_perdure(self):
        for status, request, message in [
                (64, f'POST /deployments {{"uri": "{self.url}"}}', "one --run or --endpoint for each deployment"),
                (64, "post v3/deployments?force=true {}", "cannot register a deployment"),
                (64, 'PUT /limits/services/Store\n{\n"concurrency": }', "is not JSON: .*line 2"),
                (4, "PUT /limit/services/Store {}", "status 404: check the method and the path"),
                (4, "POST /ui", "status 501"),
                (4, "POST /services/Store/resume?colour=red", "colour"),
                (4, 'PATCH /services/Store {"colour": "red"}', "colour")]:
            with self.subTest(request):
                self.expect_test(status, f"{self.calls('Store/a/add 1')} --seeds 1 --admin {shlex.quote(request)}",
                                 f"--admin '.*{message}")

    def test_a_variable_in_a_call_gets_a_warning(self):
        for key in ("$KEY", "{clinet}"):
            self.expect_test(0, f"{self.calls('Store/{client}/add 1', f'Store/{key}/add 1')} --seeds 1",
                             "calls.txt:2: only {client} is replaced")

    def test_a_wrong_call_names_its_line(self):
        for call, message in [("Store/a/add {oops", "is not JSON: at its column 2"),
                              ("Store/a/add/send?dealy=1d 1", "unknown parameter 'dealy'"),
                              ("Store/a/add?delay=1d 1", "a delay needs /send"),
                              ("Store/a/add/sned 1", "is not of the form"),
                              ("Store/a/ad 1", "no handler 'ad'"),
                              ("slep 1d", "no service 'slep'"),
                              ("Store/a/add 1e{client}00", "is not JSON")]:  # too large from client 4 on
            with self.subTest(call):
                self.expect_test(64, f"{self.calls('# first', 'Store/a/add 1', call)} --clients 5 --seeds 1",
                                 f"calls.txt:3: .*{message}")

    def test_correct_services_pass_under_limits_and_a_schedule(self):
        schedule = """--admin 'PUT /schedules/s {"target": "Store/sum/add", "every": "1d", "input": 11}'"""
        rate = """--admin 'PUT /limits/services/Store {"rate": {"count": 1, "interval": "1m"}}'"""
        calls = self.calls("Store/a/add 1", "Store/b/add 1", "Store/c/add 1", "sleep 2d 1h")
        self.expect_test(0, f"{calls} {schedule} {rate} --check Good/checkSum --seeds {SEEDS}")

    def test_a_long_handler_is_not_replayed_at_each_step(self):
        def attempts(flags):
            output = self.expect_test(0, f"{self.calls('Good/steps 400')} --seeds 1 {flags}")
            return int(re.search(r"in (\d+) attempts", output)[1])

        self.assertGreater(attempts("--no-streaming"), 400)
        self.assertLess(attempts(""), 100)

    def test_large_message_is_not_repeated_without_faults(self):
        self.expect_test(0, "--setup Outside/reset --client Good/parallel --check Outside/sendLarge --seeds 1")

    def test_sleeps_cost_no_events(self):
        self.expect_test(0, "--client Good/year --clients 1 --seeds 1 --json out.jsonl")
        [result] = self.results()
        self.assertIn("; 350d ", result["drawn"])
        self.assertLess(result["sim_ms"], 50 * 5000)

    def test_file_of_calls_beside_a_recurring_timer(self):
        calls = self.calls("# comment", "Store/cron/tick/send", "/Store/sum/add 1", "sleep 10m",
                           "POST Store/sum/add 10", "Store/sum/add/send?delay=1m 11")
        self.expect_test(0, f"{calls} --check Good/checkSum --background-timers 5 --seeds 2")

    def test_a_seed_repeats(self):
        digests = []
        for _ in range(2):
            self.expect_test(0, "--client Good/cancel --clients 1 --seed-range 2:4 --json out.jsonl")
            digests.append([result["digest"] for result in self.results()])
        self.assertEqual(digests[0], digests[1])
        self.assertEqual(len(set(digests[0])), 2)

    def test_mismatch_shows_both_journals(self):
        output = self.expect_test(1, "--client Bad/branch --clients 1", r"\(journal-mismatch\)",
                                  'step 1 +both +run "first"', "step 2 +journal ", "step 2 +replay ")
        self.assertRegex(output, r'(?s)journal sleep "odd".*replay  run "even"|journal run "even".*replay  sleep "odd"')

    def test_deadlock_names_the_cycle(self):
        self.expect_test(1, "--client Store/reenter", r"\(deadlock\)", r"Store/(\d) → Store/\1",
                         r"Store/\d/add #2 is queued behind Store/\d/reenter #1")

    def test_unfinished_invocations(self):
        self.expect_test(1, "--client Bad/wait --allow-unfinished Good", r"\(never-finishes\)",
                         r"Bad/wait #\d waits for Good/wait", r"Good/wait #\d waits for an awakeable",
                         "a handler must complete it")
        self.expect_test(1, "--client Bad/forget", "--allow-unfinished Good/wait")
        self.expect_test(0, "--client Bad/forget --allow-unfinished Good/wait --seeds 1")
        self.expect_test(2, "--client Bad/loop --max-steps 20", "had not finished after 20 steps")

    def test_handlers_that_fail_for_ever(self):
        self.expect_test(1, "--client Bad/broken --clients 1", r"\(fails-forever\)", 'in "lookup"', "no such table",
                         r"services.mjs:\d+")
        self.expect_test(1, "--client Bad/unknown --clients 1", r"\(fails-forever\)", "service 'Nowhere' not found")

    def test_lost_update(self):
        self.expect_test(1, "--client Bad/race --check Bad/checkRace", r"total: [12], expected 3", 'set "total" = 1')

    def test_repeated_closure_is_shrunk_recorded_and_replayed(self):
        output = self.expect_test(1, "--setup Outside/reset --client Outside/send --check Outside/check",
                                  "failed with 1 cut or delayed response|failed with 1 cluster fault",
                                  "mails: [4-9], expected 3", 'run "send mail" executes again')
        name = self.recording().name
        self.assertIn(output[:output.index("perdure-sim replay")], self.expect(1, f"replay {name}", "exactly"))
        self.expect(1, f"replay {name} --steps", r"Outside/reset #1: starts")
        self.expect(1, f"replay {name} --endpoint {self.url}", "it fails as recorded")
        self.expect(0, f"trace {name} --html run.html")
        self.assertIn("executes again", (self.folder / "run.html").read_text())
        self.expect(0, f"why {name}", "check-threw")

        fields = json.loads(self.recording().read_text())
        fields["responses"].pop()
        self.recording().write_text(json.dumps(fields))
        self.expect(4, f"replay {name}", "the file has been changed")
        self.recording().write_text(json.dumps(fields)[:300])
        self.expect(64, f"replay {name}", "cannot read the recording")

    def test_a_recording_of_an_earlier_release_runs_live(self):
        recording = sdks.ROOT / "tests/compat/releases/2080037/recording.json"
        done = subprocess.run([SIMULATOR, "replay", recording, "--endpoint", self.url], capture_output=True, text=True,
                              check=False)
        self.assertIn("ran the recorded schedule live, with 1 cluster fault", done.stdout)

    def test_a_recording_of_an_earlier_build_replays_without_the_endpoint(self):
        self.expect(1, f"replay {HERE / 'recording_of_format_2.json'}", 'run "send mail" executes again',
                    "another build made the recording")

    def test_the_first_seed_repeats_a_closure_that_executes_once(self):
        test = "--setup Outside/reset --client Outside/send --check Outside/check --no-shrink"
        for seeds in ("", "--from-commit abc"):
            self.expect_test(1, f"{test} {seeds}", "seed 1 failed", "mails: 6, expected 3")
        self.expect_test(0, f"{test} --seed-range 2:3", 'No seed has disturbed.*\n  Outside/send: run "send mail"')

    def test_reports_and_shrink_subcommand(self):
        self.expect(1, f"test --endpoint {self.url} --setup Outside/reset --client Outside/send --check Outside/check "
                       "--seeds 12 --keep-going --no-shrink --out found --junit out.xml --json out.jsonl")
        results = self.results()
        failed = [result["seed"] for result in results if result["outcome"] == "failed"]
        self.assertEqual([result["seed"] for result in results], list(range(1, 13)))
        self.assertGreater(len(failed), 1)
        failures = xml.etree.ElementTree.parse(self.folder / "out.xml").findall(".//failure")
        self.assertEqual([failure.text.splitlines()[0] for failure in failures],
                         [f"perdure-sim replay found/fail-{seed}.json" for seed in failed])
        self.expect(0, f"shrink found/fail-{failed[0]}.json --endpoint {self.url} --out small.json --budget 3600",
                    "after:  1 ")
        self.expect(1, "replay small.json")

    def test_client_error_names_its_origin_and_stays_text(self):
        output = self.expect_test(1, "--client Bad/delegate --clients 1", "Bad/delegate threw: no <coffee>",
                                  "comes from Bad/refuse #2", "Bad/refuse #2: throw")
        self.assertNotIn("\x1b", output)

    def test_state_from_earlier_runs_is_no_failure(self):
        test = "--client Outside/sendOnce --check Outside/check --seeds 2"
        with self.endpoint() as url:
            self.expect(4, f"test --endpoint {url} {test}", "keeps state from one run to the next")
            self.expect(0, f"test --endpoint {url} {test} --setup Outside/reset")
        self.expect(0, f"test --run {self.started()} {test} --jobs 2", "restarts before each run", "2 passed")

    def test_upgrade(self):
        with self.endpoint("--v2") as second:
            upgrade = f"--upgrade-to {second} --seeds 20"
            self.expect_test(1, f"--client Versioned/reordered {upgrade}", "cannot replay Versioned/reordered",
                             'journal run "reserve"', 'replay  run "check fraud"', "also cannot replay")
            self.expect(1, f"replay {self.recording().name}", "upgrade-mismatch")
            self.expect_test(1, f"--client Versioned/removed {upgrade}", "has no handler Versioned/removed")
            self.expect_test(0, f"--client Versioned/compatible --upgrade-to {second} --seeds 3")

    def test_broken_endpoints_are_errors(self):
        def expect_error(arguments, message):
            self.assertNotIn("seed ", self.expect(4, f"test {arguments}", f"(?m)^error: (.|\n)*{message}"))

        with socket.socket() as port:
            port.bind(("127.0.0.1", 0))
            address = f"--endpoint 127.0.0.1:{port.getsockname()[1]} --client A/b"
            expect_error(address, "gives no HTTP response")
            port.listen()
            expect_error(f"{address} --timeout 100ms", "did not respond to GET /discover within 100ms")
        for manifest, status, body, message in [(b"<html>", 200, b"", "an SDK's manifest"),
                                                (MANIFEST, 200, b"<html>hello</html>", "not of the service protocol"),
                                                (MANIFEST, 200, b"", "ends without an End"),
                                                (MANIFEST, 502, b"bad gateway", "status 502 'bad gateway'")]:
            with mock_endpoint(manifest, status, body) as port:
                expect_error(f"--endpoint {port} --client Mock/go", message)
        for timeout in (1, 5, 30):  # on a busy machine, discovery may take longer
            output = self.expect_test(4, f"--client Bad/hang --timeout {timeout}")
            if "/discover" not in output:
                break
        self.assertIn("did not finish an attempt of Bad/hang", output)
        expect_error(f"--run {self.started()} --client Bad/exit", "exited with code 3(.|\n)*last words")
        expect_error("--run 'echo oops; exit 7' --client A/b", "exited with code 7 before(.|\n)*oops")
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_tls_endpoint(self):
        subprocess.run(shlex.split("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                                   "-subj /CN=test -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem"),
                       cwd=self.folder, check=True, capture_output=True)
        with self.endpoint("--tls", str(self.folder)) as url:
            test = f"test --endpoint {url.replace('http', 'https')} --client Good/timers --seeds 1"
            self.expect(4, test, "certificate")
            with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE="cert.pem"):
                self.expect(0, test)

    def test_wrong_names_and_options(self):
        for arguments, message in [("--client Nope/x", "no service 'Nope'; it has Store, "),
                                   ("--client Good/nope", "Good has no handler 'nope'"),
                                   ("--client Good/all --check Store/total", "not of the form Store/KEY/HANDLER"),
                                   (self.calls("Store/a/add {oops"), "is not JSON"),
                                   ("--calls missing.txt", "cannot read missing.txt"),
                                   ("--client Good/all --setup Outside/reset --jobs 2", "would share the endpoint"),
                                   ("", "say what to call")]:
            self.expect_test(64, arguments, message)

    def test_a_fixed_port_and_an_unwritable_report_are_named_before_any_seed(self):
        fixed = shlex.quote(f"PORT={ports.free_port()} {self.services}")
        self.expect(4, f"test --run {fixed} --client Good/all --jobs 2", r"listen on \$PORT, or use --jobs 1")
        self.assertNotIn("passed", self.expect_test(4, "--client Good/all --junit absent/out.xml", "absent/out.xml"))

    def test_the_endpoint_ends_with_a_killed_simulator(self):
        os.mkfifo(self.folder / "alive")
        with subprocess.Popen([SIMULATOR, "test", "--run", "sleep 90 >alive", "--client", "A/b"],
                              cwd=self.folder) as simulator, (self.folder / "alive").open() as alive:
            simulator.kill()
            ended, _, _ = select.select([alive], [], [], 60)  # the pipe closes when `sleep` ends
            self.assertTrue(ended)


if __name__ == "__main__":
    unittest.main()
