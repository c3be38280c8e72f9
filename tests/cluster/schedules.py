"""Schedules of one second on three real nodes, which are killed in turn. The handler keeps the count.

    schedules.py BINARY       last line: "N passed, N failed"
"""
import collections
import datetime
import json
import random
import sys
import threading
import time
import urllib.request

import service
from claims import run
from cluster import Cluster
from kills import kill_in_turn
from load import register
from processes import wait_until

CHAOS_SECONDS = 15
# They spread over the partitions, so that every kill hits the leader of some.
NAMES = [f"second-{number}" for number in range(8)]
MANIFEST = {**service.MANIFEST, "services": [{"name": "Ticks", "ty": "SERVICE", "handlers": [{"name": "note"}]}]}


class TickHandler(service.Handler):
    """Notes the invocations of each tick. An attempt may be repeated, but keeps its invocation's id."""

    def do_GET(self):
        self.answer(200, "application/vnd.restate.endpointmanifest.v1+json", json.dumps(MANIFEST).encode())

    def do_POST(self):
        frames = dict(service.frames(self.body()))
        pairs = [dict(service.fields(value)) for number, value in service.fields(frames[service.INPUT]) if number == 1]
        headers = {pair[1].decode(): pair[2].decode() for pair in pairs}
        invocation = dict(service.fields(frames[service.START]))[1]
        with self.server.lock:
            ticks = self.server.ticks[headers["x-perdure-schedule"]]
            ticks.setdefault(seconds_of(headers["x-perdure-schedule-time"]), set()).add(invocation)
        output = service.frame(service.OUTPUT, service.field(14, b""))
        self.answer(200, self.headers["content-type"],
                    (b"" if service.OUTPUT in frames else output) + service.frame(service.END))


def seconds_of(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def admin(node, method, path, body=None):
    request = urllib.request.Request(node.url("admin", path), json.dumps(body).encode() if body else None,
                                     {"content-type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=40) as answer:
        return json.load(answer)


def each_tick_once(binary, folder):
    handlers = service.Server(("127.0.0.1", 0), TickHandler)
    handlers.lock, handlers.ticks = threading.Lock(), collections.defaultdict(dict)
    threading.Thread(target=handlers.serve_forever, daemon=True).start()
    cluster = Cluster(binary, folder, 3, random.Random(1))
    try:
        cluster.start()
        cluster.wait_whole()
        first = cluster.nodes[0]
        register(first, f"http://127.0.0.1:{handlers.server_port}/")
        created = {}
        for number, name in enumerate(NAMES):
            timing = {"every": "1s"} if number % 2 else {"cron": "* * * * * *", "timezone": "Europe/Berlin"}
            body = {"target": "Ticks/note", "overlap": "queue" if number >= 6 else "allow", **timing}
            created[name] = seconds_of(admin(first, "PUT", f"/schedules/{name}", body)["created_at"])

        kills = kill_in_turn(cluster, CHAOS_SECONDS, seed=1)
        yield f"nodes were killed, {kills} times", kills >= 3
        end = int(time.time()) + 1
        wait_until(lambda: all(end in handlers.ticks[name] for name in NAMES), 60, "the schedules catch up")
        for name in NAMES:
            started = admin(first, "POST", f"/schedules/{name}/pause")["started"]
            ticks = handlers.ticks[name]
            wait_until(lambda ticks=ticks, started=started: len(ticks) >= started, 60, f"all ticks of {name} run")
            begin = int(created[name]) + 1
            with handlers.lock:
                yield f"{name} ran at every second: {sorted(ticks)}", \
                    sorted(ticks) == list(range(begin, begin + started))
                yield f"no tick of {name} had two invocations", all(len(ids) == 1 for ids in ticks.values())
        print(f"{sum(map(len, handlers.ticks.values()))} ticks, {kills} kills")
    finally:
        cluster.close()
        handlers.shutdown()


if __name__ == "__main__":
    sys.exit(run(each_tick_once))
