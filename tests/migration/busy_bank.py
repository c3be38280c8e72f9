"""A bank with every kind of unfinished work, on Restate or Perdure, and its audit after a move."""
import collections
import json
import os
import pathlib
import socket
import subprocess
import time

from bank import PATIENT, insist, request, sql, wait_until
from processes import free_port

TESTS = pathlib.Path(__file__).resolve().parent.parent
ACCOUNTS = ["ann", "bob", "é/ü", "dan", "frozen"]


def account_path(name):
    return "/Account/" + "".join(f"%{byte:02X}" for byte in name.encode())


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def wait_for_final_leaders(nodes):
    """A new cluster spreads its leaders and logs. Each such move interrupts running steps, which then run again."""
    def is_spread():
        newest = [log["loglets"][-1] for log in insist(nodes[0], "node", "GET", "/cluster/logs")["logs"]]
        plans = insist(nodes[0], "node", "GET", "/cluster/partitions")["partitions"]
        planned = [each["leader"] for each in plans]
        led = {each["id"]: each["node"] for each in insist(nodes[0], "node", "GET", "/cluster/status")["partitions"]
               if each["mode"] == "leader"}
        shares = [planned.count(number + 1) for number in range(len(nodes))]
        return max(shares) - min(shares) <= 1 and led == dict(enumerate(planned)) \
            and all(len(loglet["nodeset"]) == len(nodes) and set(loglet["nodeset"][:2]) == set(plan["replicas"])
                    for loglet, plan in zip(newest, plans, strict=True))

    wait_until(is_spread, PATIENT, "leaders are spread, and each log prefers its two replicas")


class Services:
    """The handlers, as a process that prints its steps to a file."""

    def __init__(self, language, folder):
        self.port, self.output, self.process = free_port(), pathlib.Path(folder, f"{language}.steps"), None
        if language == "python":
            python = subprocess.check_output([TESTS / "sdks/build", "python"], text=True).splitlines()[0]
            self.command = [python, TESTS / "migration/services.py"]
        else:
            subprocess.run([TESTS / "e2e/install"], check=True)
            self.command = ["node", TESTS / "e2e/migrated_services.ts"]

    def __enter__(self):
        self.start("broken")
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self, *arguments):
        with self.output.open("a") as output:
            self.process = subprocess.Popen([*self.command, str(self.port), *arguments], stdout=output,
                                            stderr=subprocess.DEVNULL, env=os.environ | {"RESTATE_LOGGING": "ERROR"})
        wait_until(lambda: listens(self.port), PATIENT, "the services listen")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def steps(self):
        """The details that each step has printed, by order and step."""
        found = collections.defaultdict(list)
        for line in self.output.read_text().splitlines():
            if line.startswith("step "):
                _, order, name, detail = line.split(" ")
                found[order, name].append(detail)
        return found


class BusyBank:
    def __init__(self, services, has_scopes=True):
        self.services, self.has_scopes = services, has_scopes
        self.orders, self.paths, self.ids = {}, {}, {}

    def send(self, node, name, path, body):
        headers = {} if path.startswith("/Loan") else {"idempotency-key": name}
        self.ids[name] = insist(node, "ingress", "POST", path, body, headers)["invocationId"]

    def order(self, node, name, path="/Bank/transfer/send", **more):
        count = len(self.orders)
        self.orders[name] = {"id": name, "from": ACCOUNTS[count % 4], "to": ACCOUNTS[(count + 1) % 4],
                             "amount": count + 1, **more}
        self.paths[name] = path
        self.send(node, name, path, self.orders[name])

    def attach(self, node, name):
        status, text = request(node, "ingress", "GET", f"/restate/invocation/{self.ids[name]}/attach")
        return json.loads(text) if status == 200 else (status, json.loads(text)["message"] if status else text)

    def freeze(self, node, name, path):
        """Locks an account, and queues bookings behind the lock."""
        self.send(node, name, path.format("freeze"), name)
        wait_until(lambda: (name, "awakeable") in self.services.steps(), PATIENT, "the account is locked")
        for number in range(5):
            self.send(node, f"{name}{number}", path.format("book"), {"id": f"{name}{number}", "amount": 0})

    def open(self, node, timers_in):
        """Returns when nothing runs. The timers are due `timers_in` seconds after they were set."""
        insist(node, "admin", "POST", "/deployments",
               {"uri": f"http://127.0.0.1:{self.services.port}", "additional_headers": {"x-team": "loans"}})
        insist(node, "admin", "PATCH", "/services/Bank", {"idempotency_retention": "30days"})
        self.freeze(node, "freeze", "/Account/frozen/{}/send")
        if self.has_scopes:
            insist(node, "admin", "PUT", "/limits/rules", [{"pattern": "north", "limits": {"concurrency": 2}}])
            self.freeze(node, "north", "/restate/scope/north/send/Account/frozen/{}")
            self.order(node, "scoped", "/restate/scope/north/send/Bank/transfer", wait="awakeable")
        for number in range(3):
            self.order(node, f"done{number}")
            self.order(node, f"blocked{number}", to="frozen")
            self.order(node, f"asking{number}", wait="awakeable")
        self.order(node, "paused", wait="audit")
        self.order(node, "restarted", wait="audit", amount=0)
        self.order(node, "bare", "/Bank/transferWithoutJournal/send")
        self.order(node, "unsigned", "/Loan/unsigned/run/send")
        self.send(node, "refused", "/Bank/refuse/send", None)
        self.send(node, "follower", "/Bank/follow/send", self.ids["asking0"])
        for key, name in (("sleeping", "ann"), ("rejected", "")):
            insist(node, "ingress", "POST", f"/Loan/{key}/sign", name)
        self.settle(node)
        insist(node, "admin", "PATCH", f"/invocations/{self.ids['restarted']}/kill")
        restart = insist(node, "admin", "PATCH", f"/invocations/{self.ids['restarted']}/restart-as-new?from=1")
        self.ids["restarted"] = restart["new_invocation_id"]
        del self.orders["restarted"]
        self.order(node, "sleeping", "/Loan/sleeping/run/send", wake_at=int((time.time() + timers_in) * 1000))
        self.order(node, "delayed", f"/Bank/transfer/send?delay={timers_in}s")
        self.settle(node)

    @staticmethod
    def settle(node):
        def look():
            time.sleep(0.3)
            return sql(node, "select id, status, journal_size from sys_invocation_status order by id")

        wait_until(lambda: (rows := look()) == look() and all(row["status"] != "invoked" for row in rows), PATIENT,
                   "no invocation runs")

    def finish(self, node):
        """Claims about the cluster to which the bank has moved."""
        paused = sql(node, "select id from sys_invocation where status = 'paused'")
        yield "paused invocations are still paused", \
            {row["id"] for row in paused} == {self.ids["paused"], self.ids["restarted"]}
        for row in paused:
            insist(node, "admin", "PATCH", f"/invocations/{row['id']}/resume")
        yield "the locked account has let nothing in", insist(node, "ingress", "POST", "/Account/frozen/bookings") == []
        for (_, name), details in self.services.steps().items():
            if name == "awakeable":
                insist(node, "ingress", "POST", f"/restate/awakeables/{details[0]}/resolve", "yes")
        insist(node, "ingress", "POST", "/Loan/unsigned/sign", "bob")
        receipts = {name: self.attach(node, name) for name in self.orders}
        steps = self.services.steps()
        yield "every transfer returns the random receipt that it drew first", \
            receipts == {name: steps[name, "receipt"][0] for name in receipts}
        events = sql(node, f"select event_json from sys_journal_events where id = '{self.ids['restarted']}'")
        yield "a restarted one returns the receipt with which it failed", self.attach(node, "restarted") in str(events)
        yield "a handler that had attached gets its result", self.attach(node, "follower") == receipts["asking0"]
        yield "a kept failure is still there", self.attach(node, "refused") == (402, "no credit")
        before = dict(self.ids)
        for name, order in self.orders.items():
            self.send(node, name, self.paths[name], order)
        yield "idempotency keys and workflow keys lead to the same invocations", self.ids == before
        self.order(node, "rejected", "/Loan/rejected/run/send")
        yield "a rejected promise stays rejected", self.attach(node, "rejected")[1] == "not signed"
        wait_until(lambda: not sql(node, "select id from sys_invocation where status != 'completed'"), PATIENT,
                   "every invocation finishes")
        yield from self.audit(node)

    def audit(self, node):
        repeated = [step for step, details in self.services.steps().items() if len(details) != 1]
        yield f"no step ran twice: {repeated}", not repeated
        books = {name: insist(node, "ingress", "POST", account_path(name) + "/bookings") for name in ACCOUNTS}
        booked = [(name, each["id"], each["amount"]) for name, book in books.items() for each in book if each["amount"]]
        expected = [(order[side], name, sign * order["amount"])
                    for name, order in self.orders.items() for side, sign in (("from", -1), ("to", 1))]
        yield "each transfer moved its money once", sorted(booked) == sorted(expected)
        queues = {"freeze": books["frozen"]}
        if self.has_scopes:
            queues["north"] = insist(node, "ingress", "POST", "/restate/scope/north/call/Account/frozen/bookings")
        yield "queues kept their order", all([each["id"] for each in book[:5]] == [f"{name}{n}" for n in range(5)]
                                             for name, book in queues.items())
