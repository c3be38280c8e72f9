"""A service's concurrency limit of 5 holds on three nodes that are killed again and again.

    service_limit.py BINARY [--seconds S] [--seed X] [--folder F]       last line: "N passed, N failed"

The handler counts the invocations that it works on. The count must never pass the limit, and it must still reach
the limit after the last kill, which shows that no permit has leaked. Every call must return its own result.
"""
import collections
import contextlib
import http.client
import itertools
import json
import random
import select
import sys
import threading
import time

import service as protocol
import trial
from clients import request
from cluster import Cluster
from kills import kill_in_turn
from load import register
from processes import wait_until

LIMIT = 5
CALLERS = 16
WORK_SECONDS = 0.1
SCOPES = ["", "", "/scope/red", "/scope/blue"]
MANIFEST = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 7,
            "services": [{"name": "Limited", "ty": "SERVICE", "handlers": [{"name": "work"}]}]}


class Count:
    def __init__(self):
        self.lock = threading.Lock()
        self.attempts = collections.Counter()  # that are open, by invocation
        self.peak = self.recent_peak = 0
        self.work_seconds = WORK_SECONDS

    @contextlib.contextmanager
    def working(self, invocation):
        with self.lock:
            self.attempts[invocation] += 1
            self.peak = max(self.peak, len(self.attempts))
            self.recent_peak = max(self.recent_peak, len(self.attempts))
        try:
            yield
        finally:
            with self.lock:
                self.attempts -= collections.Counter([invocation])


class Limited(protocol.Handler):
    def do_GET(self):
        self.answer(200, "application/vnd.restate.endpointmanifest.v1+json", json.dumps(MANIFEST).encode())

    def is_closed_within(self, seconds):
        return bool(select.select([self.connection], [], [], seconds)[0])

    def do_POST(self):
        journal = dict(protocol.frames(self.body()))
        response = protocol.frame(protocol.END)
        if protocol.OUTPUT not in journal and not self.is_closed_within(0):
            with self.server.count.working(self.headers["x-restate-invocation-id"]):
                self.is_closed_within(self.server.count.work_seconds)
            value = dict(protocol.fields(journal[protocol.INPUT]))[14]
            response = protocol.frame(protocol.OUTPUT, protocol.field(14, value)) + response
        self.answer(200, self.headers["content-type"], response)


class Caller(threading.Thread):
    """Repeats each call under its idempotency key until some node answers it."""

    def __init__(self, ports, name, stop):
        super().__init__(name=name, daemon=True)
        self.ports, self.stop, self.chance = ports, stop, random.Random(name)
        self.answered, self.wrong = 0, []

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stop.is_set(), itertools.count()):
            key, scope = f"{self.name}-{number}", self.chance.choice(SCOPES)
            response = self.call(f"/restate{scope}/call/Limited/work", key)
            self.answered += 1
            if response.status != 200 or response.json() != key:
                self.wrong.append(f"the call {key} returned {response.status} {response.text}")

    def call(self, path, key):
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = request(self.chance.choice(self.ports), "POST", path, key, {"idempotency-key": key})
                if response.status < 500 and response.status != 429:
                    return response
            time.sleep(0.05)


def set_limit(cluster):
    def is_set():
        return request(cluster.nodes[0].ports["admin"], "PUT", "/limits/services/Limited",
                       {"concurrency": LIMIT}).status == 200

    def is_known_everywhere():
        return all(request(node.ports["ingress"], "POST", "/restate/scope/red/call/Limited/work", "first").status == 200
                   for node in cluster.nodes)

    wait_until(is_set, 30, "the limit is accepted")
    wait_until(is_known_everywhere, 30, "every node accepts scoped calls")


def call_under_kills(cluster, count, told):
    stop = threading.Event()
    ports = [node.ports["ingress"] for node in cluster.nodes]
    callers = [Caller(ports, f"c{told.seed}-{number}", stop) for number in range(CALLERS)]
    for caller in callers:
        caller.start()
    try:
        kills = kill_in_turn(cluster, told.seconds, told.seed)
        count.work_seconds, count.recent_peak = 1, 0  # Long enough to fill the limit on a slow machine too.
        wait_until(lambda: count.recent_peak >= LIMIT, 30, f"{LIMIT} invocations run after the last kill")
        count.work_seconds = WORK_SECONDS
    finally:
        stop.set()
    wait_until(lambda: not any(caller.is_alive() for caller in callers), 60, "every call returns")
    print(f"{kills} kills, {sum(caller.answered for caller in callers)} calls, at most {count.peak} at once",
          flush=True)
    return [sentence for caller in callers for sentence in caller.wrong]


def run(told, folder, _counter):
    handlers = protocol.Server(("127.0.0.1", 0), Limited)
    handlers.count = count = Count()
    threading.Thread(target=handlers.serve_forever, daemon=True).start()
    cluster = Cluster(told.binary, folder, 3, random.Random(f"{told.seed}.cluster"))
    try:
        cluster.start()
        cluster.wait_whole()
        register(cluster.nodes[0], f"http://127.0.0.1:{handlers.server_port}/")
        set_limit(cluster)
        wrong = call_under_kills(cluster, count, told)
    except (RuntimeError, OSError) as why:
        wrong = [str(why)]
    finally:
        cluster.close()
        handlers.shutdown()
    if count.peak > LIMIT:
        wrong.append(f"{count.peak} invocations ran at once under a limit of {LIMIT}")
    return wrong


if __name__ == "__main__":
    sys.exit(trial.main("service_limit.py", __doc__, {"seconds": 12.0}, run))
