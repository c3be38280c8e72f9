"""Which invocations start, and in which order, while limits hold others back.

    waiters.py BINARY       last line: "N passed, N failed"
"""
import contextlib
import json
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import service as protocol
from claims import run
from clients import request
from cluster_verbs import in_time
from processes import Node

COMPLETE_PROMISE = 0x040B
MANIFEST = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 7, "services": [
    {"name": "Work", "ty": "SERVICE", "handlers": [{"name": "a"}, {"name": "b"}]},
    {"name": "Cart", "ty": "VIRTUAL_OBJECT", "handlers": [{"name": name, "ty": "EXCLUSIVE"} for name in "ab"]},
    {"name": "Flow", "ty": "WORKFLOW", "journalRetention": 0, "handlers": [
        {"name": "run", "ty": "WORKFLOW", "workflowCompletionRetention": 1000}, {"name": "resolve", "ty": "SHARED"}]}]}


class Gated(protocol.Handler):
    """Notes each input, and blocks while the input or the deployment's path is among the closed gates."""

    def do_GET(self):
        self.answer(200, "application/vnd.restate.endpointmanifest.v4+json", json.dumps(MANIFEST).encode())

    def do_POST(self):
        value = dict(protocol.fields(dict(protocol.frames(self.body()))[protocol.INPUT]))[14]
        tag, deployment = json.loads(dict(protocol.fields(value))[1]), self.path.split("/")[1]
        self.server.started.append((tag, deployment))
        while {tag, deployment} & self.server.closed:
            time.sleep(0.01)
        response = protocol.frame(protocol.OUTPUT, protocol.field(14, value)) + protocol.frame(protocol.END)
        if self.path.endswith("/resolve"):
            completion_id = protocol.varint(11 << 3) + protocol.varint(1)
            promise = protocol.field(1, b"approved") + protocol.field(2, value) + completion_id
            response = protocol.frame(COMPLETE_PROMISE, promise) + response
        with contextlib.suppress(OSError):
            self.answer(200, self.headers["content-type"], response)


class Site:
    def __init__(self, binary, folder):
        self.node, self.handlers = Node(binary, folder, 1), protocol.Server(("127.0.0.1", 0), Gated)
        self.node.shards = 2
        self.handlers.started, self.handlers.closed = [], {"holder", "hangs"}
        self.closed = self.handlers.closed

    def __enter__(self):
        threading.Thread(target=self.handlers.serve_forever, daemon=True).start()
        self.node.start()
        self.register("stable")
        return self

    def __exit__(self, *_):
        self.node.kill()
        self.closed.clear()
        self.handlers.shutdown()

    def admin(self, method, path, body=None):
        response = request(self.node.ports["admin"], method, path, body, {"accept": "application/json"})
        assert response.status < 300, (path, response.text)
        return response.json() if response.text else None

    def register(self, name, **fields):
        uri = f"http://127.0.0.1:{self.handlers.server_port}/{name}/"
        return self.admin("POST", "/deployments", {"uri": uri, "use_http_11": True, **fields})["id"]

    def column(self, query):
        return [next(iter(row.values()), None) for row in self.admin("POST", "/query", {"query": query})["rows"]]

    def send(self, target, tag, limit_key=None):
        path = f"/restate/scope/t/send/{target}?limit-key={limit_key}" if limit_key else f"/{target}/send"
        return request(self.node.ports["ingress"], "POST", path, tag).json()["invocationId"]

    def started(self, deployment=None):
        return [tag for tag, where in self.handlers.started if deployment in (None, where)]

    def comes_to(self, count, deployment=None):
        return in_time(lambda: len(self.started(deployment)) == count)

    def has_pending(self, count):
        return in_time(lambda: self.column("SELECT count(*) FROM sys_invocation WHERE status = 'pending'") == [count])


def held_by_rule(binary, folder):
    with Site(binary, folder) as site:
        site.admin("PUT", "/limits/rules", [{"pattern": "t/batch", "limits": {"concurrency": 1}}])
        site.send("Work/a", "holder", "batch")
        site.comes_to(1)
        batch = [site.send(f"Cart/ann/{'ab'[number % 2]}", number, "batch") for number in range(6)]
        site.send("Cart/ann/a", "web", "web")
        yield "a call passes those of its object that wait for another limit", site.comes_to(2)
        yield "they stay in the inbox", \
            in_time(lambda: site.column("SELECT id FROM sys_inbox ORDER BY sequence_number") == batch[1:])
        for number in (3, 0):
            site.admin("PATCH", f"/invocations/{batch[number]}/kill")
        site.closed.clear()
        yield "they keep their order", site.comes_to(6) and site.started()[2:] == [1, 2, 4, 5]


def held_by_pause(binary, folder):
    with Site(binary, folder) as site:
        site.send("Cart/ann/a", "holder", "batch")
        site.comes_to(1)
        [queue] = site.column("SELECT vqueue_id FROM sys_invocation")
        site.admin("POST", f"/vqueues/{queue}/pause")
        for tag, limit_key in ((1, "batch"), (2, "batch"), ("web", "web")):
            site.send("Cart/ann/a", tag, limit_key)
        site.closed.clear()
        yield "a paused queue does not block its object's other queues", site.comes_to(2) and site.has_pending(2)
        site.node.stop()
        site.node.start()
        site.admin("POST", f"/vqueues/{queue}/resume")
        yield "it goes on after a restart", in_time(lambda: [tag for tag in site.started() if tag in (1, 2)] == [1, 2])


def outdated_requests(binary, folder):
    one_a_day = {"rate": {"count": 1, "interval": "1d"}}
    for case, limits in (("rollback", {"concurrency": 1}), ("rate", one_a_day), ("share", {"concurrency": 1}),
                         ("successor", {"concurrency": 1})):
        with tempfile.TemporaryDirectory(dir=folder) as own, Site(binary, own) as site:
            hanging = site.register("hangs", **({"traffic_percent": 99.99} if case == "share" else {}))
            site.admin("PUT", f"/limits/deployments/{hanging}", limits)
            for number in range(10):
                site.send("Work/a", number)
            site.comes_to(1, "hangs")
            if case == "successor":
                site.register("next")
            elif case == "share":
                site.admin("PUT", f"/deployments/{hanging}/traffic", {"percent": 0})
            else:
                site.admin("POST", f"/deployments/{hanging}/rollback")
            yield f"{case}: those that wait for a hanging deployment run on the other", site.comes_to(10)


def limited_canary(binary, folder):
    with Site(binary, folder) as site:
        site.admin("PUT", f"/limits/deployments/{site.register('hangs', traffic_percent=50)}", {"concurrency": 1})
        site.admin("PUT", "/limits/services/Work", {"concurrency": 100})
        for number in range(200):
            site.send("Work/a", number)
        yield "a canary's limit does not hold up the stable share", in_time(lambda: len(site.started("stable")) > 60)


def order_of_arrival(binary, folder):
    with Site(binary, folder) as site:
        site.admin("PUT", "/limits/services/Work", {"concurrency": 1})
        site.closed.update(range(30))
        for number in range(30):
            site.send("Work/b" if number % 5 == 0 else "Work/a", number)
            site.comes_to(1)
            site.has_pending(number)
            time.sleep(0.002)  # Arrivals are compared in milliseconds.
        for count in range(1, 31):
            site.comes_to(count)
            time.sleep(0.05)
            site.closed.discard(site.started()[-1])
        started = site.started()
        # A partition's next request may reach partition 0 after the release before it.
        yield f"waiters start in the order of their arrival: {started}", \
            len(started) == 30 and all(place <= number + 1 for place, number in enumerate(started))


def killed_waiters(binary, folder):
    with Site(binary, folder) as site:
        site.admin("PUT", "/limits/services/Work", {"concurrency": 2})
        with ThreadPoolExecutor(8) as senders:
            list(senders.map(site.send, ["Work/a", "Cart/ann/a"] * 300, ["holder"] * 600))
        site.comes_to(3)
        site.has_pending(597)
        job = site.admin("POST", "/jobs", {"action": "kill", "filter": "true"})["id"]
        yield "a job kills all", in_time(lambda: site.admin("GET", f"/jobs/{job}")["succeeded"] == 600)
        yield f"it lets no waiter start: {len(site.started()) - 3} did", len(site.started()) == 3


def simultaneous_triggers(binary, folder):
    with Site(binary, folder) as site:
        site.admin("PUT", "/schedules/yearly", {"target": "Flow/run", "every": "365d", "input": 1})
        with ThreadPoolExecutor(20) as operators:
            list(operators.map(site.admin, ["POST"] * 60, ["/schedules/yearly/trigger"] * 60))
        yield "each trigger runs the workflow", site.comes_to(60)


def late_promise(binary, folder):
    with Site(binary, folder) as site:
        request(site.node.ports["ingress"], "POST", "/Flow/late/run", 1)
        yield "a workflow expires", in_time(lambda: not site.column("SELECT id FROM sys_invocation"))
        resolved = request(site.node.ports["ingress"], "POST", "/Flow/late/resolve", 1)
        yield "its promise is resolved", resolved.json() == 1
        yield "that promise expires too", in_time(lambda: not site.column("SELECT key FROM sys_promise"))


def partition_state(binary, folder):
    with Site(binary, folder) as site:
        [rule] = site.admin("PUT", "/limits/rules", [{"pattern": "t", "limits": {"concurrency": 1}}])
        query = "SELECT partition_id, plain_node_id, applied_rule_book_version FROM partition_state"
        rows = [tuple(row.values()) for row in site.admin("POST", "/query", {"query": query})["rows"]]
        yield f"each partition has the rule: {rows}", rows == [(number, "N1", rule["version"]) for number in range(4)]


if __name__ == "__main__":
    sys.exit(run(held_by_rule, held_by_pause, outdated_requests, limited_canary, order_of_arrival, killed_waiters,
                 simultaneous_triggers, late_promise, partition_state))
