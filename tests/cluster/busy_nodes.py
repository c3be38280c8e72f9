"""Three healthy nodes that share one core with a busy process move no leader, however busy they are.

    PYTHONPATH=tests/backup busy_nodes.py SERVER HANDLERS

Other work on the machine can stall a node for longer than the failure detector allows, so only the
nightly suite runs this.
"""
import base64
import contextlib
import os
import pathlib
import subprocess
import sys
import time

from bank import PATIENT, Bank, Site, metric, request, run, wait_until

LARGE_CALL_BYTES = 30_000_000
SATURATED_SECONDS = 15
SETTLED_SECONDS = 3
ALARMS = ("leader.announced", "raft.leads", "node.sick")


def pin_to_one_core(process):
    for thread in os.listdir(f"/proc/{process.pid}/task"):
        os.sched_setaffinity(int(thread), {min(os.sched_getaffinity(0))})


@contextlib.contextmanager
def competing_process():
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as process:
        try:
            pin_to_one_core(process)
            yield
        finally:
            process.kill()


def count_alarms(nodes):
    logs = "".join(pathlib.Path(node.log_path).read_text() for node in nodes)
    return sum(logs.count(event) for event in ALARMS)


def has_settled(nodes):
    before = count_alarms(nodes)
    time.sleep(SETTLED_SECONDS)
    return count_alarms(nodes) == before and all(metric(node, 'perdure_partitions{mode="leader"}') for node in nodes)


def one_core(binary, folder):
    with Site(binary, folder) as site, competing_process():
        nodes = site.cluster(3, "--replication", "2")
        site.register(nodes[0])
        wait_until(lambda: has_settled(nodes), PATIENT, "the leaders to settle")
        for node in nodes:
            pin_to_one_core(node.process)

        before = count_alarms(nodes)
        yield "the log records takeovers and elections", before > 0
        text = base64.b64encode(os.urandom(LARGE_CALL_BYTES * 3 // 4)).decode()
        for node in nodes:
            status, body = request(node, "ingress", "POST", "/Echo/echo", text)
            yield f"n{node.number} answers a call of 30 MB", status == 200 and body == f'"{text}"'
        yield "large calls cause no takeover or election", count_alarms(nodes) == before

        before = count_alarms(nodes)
        bank = Bank()
        with bank.load(nodes, clients=64):
            time.sleep(SATURATED_SECONDS)
            bank.wait_for_more(100)
        yield "64 busy clients cause no takeover or election", count_alarms(nodes) == before


if __name__ == "__main__":
    sys.exit(run(one_core))
