"""Runs services written with one of Restate's SDKs against a real server.

    check.py SERVER python|go|java|rust

Each language's folder implements the same three services, and takes a port as its argument:

    Counter (object)    add(n) -> total;  get() -> total, a shared handler
    Greeter             greet(name): a sleep, a run that prints, a call and a send;  refuse(): a terminal 418
                        ask(key): resolves the promise of Signup/key with an awakeable's id, and waits
    Signup (workflow)   run() -> the promise's value;  click(value): resolves the promise

Except in Rust, Greeter has order(path): a run that appends a UUID and a random number to the file, and a run that fails
for good unless path.fixed exists. It returns the same two values.

Python also has Basket, a SessionObject, which needs discovery V5.
"""
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "cluster"))
from processes import Node, free_port, wait_until  # noqa: E402


class Sdk(unittest.TestCase):
    server = language = ""

    @classmethod
    def setUpClass(cls):
        command = subprocess.run([HERE / "build", cls.language], stdout=subprocess.PIPE, text=True, check=True).stdout
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="perdure-sdk-"))
        port = free_port()
        service = cls.enterClassContext(subprocess.Popen([*command.splitlines(), str(port)]))
        cls.addClassCleanup(service.kill)
        cls.node = Node(cls.server, folder, 1, ["--retry-initial-interval", "50ms"])
        cls.addClassCleanup(cls.node.kill)
        cls.node.start()
        registration = {"uri": f"http://127.0.0.1:{port}"}
        wait_until(lambda: cls.request("/deployments", registration, port="admin")[0] in (200, 201), 120,
                   "the services are registered")

    @classmethod
    def request(cls, path, body=None, port="ingress", method="POST"):
        """The status, the decoded body and the headers."""
        data = None if body is None else json.dumps(body).encode()
        headers = {} if body is None else {"content-type": "application/json"}
        try:
            response = urllib.request.urlopen(
                urllib.request.Request(cls.node.url(port, path), data, headers, method=method), timeout=120)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, json.loads(response.read() or "null"), response.headers

    def call(self, path, body=None, **options):
        status, result, _ = self.request(path, body, **options)
        self.assertIn(status, (200, 202), result)
        return result

    def test_an_object_keeps_its_state(self):
        self.assertEqual([self.call("/Counter/a/add", 2), self.call("/Counter/a/add", 3)], [2, 5])
        self.assertEqual([self.call("/Counter/a/get"), self.call("/Counter/other/get")], [5, 0])

    def test_a_handler_runs_a_step_sleeps_calls_and_sends(self):
        self.assertEqual(self.call("/Greeter/greet", "Ada"), "Hello ADA 1")
        wait_until(lambda: self.call("/Counter/Ada/get") == 11, 60, "the message arrives")

    def test_thousands_of_calls_need_no_retry(self):
        def add(key):
            return [self.call(f"/Counter/many{key}/add", 1) for _ in range(100)][-1]

        with concurrent.futures.ThreadPoolExecutor(30) as callers:
            self.assertEqual(list(callers.map(add, range(90))), [100] * 90)
        failures = "select count(*) as n from sys_journal_events where id in " \
            "(select id from sys_invocation where target_service_key like 'many%')"
        request = urllib.request.Request(self.node.url("admin", "/query"), json.dumps({"query": failures}).encode(),
                                         {"content-type": "application/json", "accept": "application/json"})
        with urllib.request.urlopen(request, timeout=120) as response:
            self.assertEqual(json.load(response)["rows"], [{"n": 0}])

    def test_a_terminal_error_reaches_the_caller(self):
        status, error, _ = self.request("/Greeter/refuse")
        self.assertEqual((status, error["code"]), (418, 418))
        self.assertIn("no coffee", error["message"])

    def test_a_waiting_handler_is_replayed_after_a_crash(self):
        asking = self.call("/Greeter/ask/send", "k")["invocationId"]
        awakeable = self.call("/Signup/k/run")
        self.node.kill()
        self.node.start()
        self.call(f"/restate/awakeables/{awakeable}/resolve", "yes")
        self.assertEqual(self.call(f"/restate/attach/{asking}", method="GET"), "yes")

    def test_a_retry_in_place_keeps_earlier_steps_and_random_values(self):
        if self.language == "rust":
            self.skipTest("the Rust services have no order")
        charges = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "charges")
        order = self.call("/Greeter/order/send", str(charges))["invocationId"]
        status, error, _ = self.request(f"/restate/attach/{order}", method="GET")
        self.assertEqual(status, 500)
        self.assertIn("unknown carrier", error["message"])
        charges.with_suffix(".fixed").touch()
        self.call(f"/invocations/{order}/retry", port="admin", method="PATCH")
        drawn = self.call(f"/restate/attach/{order}", method="GET")
        self.assertEqual(charges.read_text().splitlines(), [drawn])

    def test_a_session_object_keeps_its_database(self):
        if self.language != "python":
            self.skipTest("only the Python SDK has session objects")
        self.assertIn("Partial", self.call("/services/Basket", port="admin", method="GET")["state_preload_policy"])
        for price in (5, 3, 4):
            self.call("/Basket/a/put", price)
        self.assertEqual(self.call("/Basket/a/prices"), [3, 4, 5])

    def test_a_shared_handler_runs_without_the_log(self):
        self.call("/Counter/read/add", 7)
        self.call("/services/Counter", {"reads": "follower"}, port="admin", method="PATCH")
        wait_until(lambda: "x-perdure-read-from" in self.request("/Counter/read/get")[2], 60, "a read is served")
        self.assertEqual(self.call("/Counter/read/get"), 7)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    Sdk.server, Sdk.language = sys.argv[1:]
    unittest.main(argv=sys.argv[:1], warnings="ignore")
