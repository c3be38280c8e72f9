"""A stop or a move of leaders lets running steps finish.

    planned_stops.py SERVER HANDLERS
"""
import contextlib
import fcntl
import signal
import sys
import time

from bank import PATIENT, Site, insist, log_says, metric, run, wait_until
from old_copies import three_nodes, write

DRAIN = ("--drain", "200s")
STEPS = 8


@contextlib.contextmanager
def running_steps(node, file):
    """The steps end with the block. Yields the ids of their invocations."""
    with file.open("w") as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        ids = [insist(node, "ingress", "POST", "/Gate/step/send", str(file))["invocationId"] for _ in range(STEPS)]
        wait_until(lambda: file.read_text().count("ran") == STEPS, PATIENT, "the steps run")
        yield ids
        fcntl.flock(gate, fcntl.LOCK_UN)


def steps_survive(site, node, name, begin):
    """Calls `begin` while steps run, which end only after other calls have been served at `node`."""
    with running_steps(node, site.folder / name) as ids:
        begin()
        time.sleep(3)  # A server that does not wait has repeated the steps by now.
        write(node, name, 12)
    return site.folder / name, ids


def ran_once(node, file, ids):
    for each in ids:
        insist(node, "ingress", "GET", f"/restate/invocation/{each}/attach")
    return file.read_text().count("ran") == STEPS


def leads(node):
    return metric(node, 'perdure_partitions{mode="leader"}')


def rolling_restart(binary, folder):
    with Site(binary, folder) as site:
        nodes = three_nodes(site, *DRAIN)
        for node, other in zip(nodes, nodes[1:] + nodes[:1], strict=True):
            steps = steps_survive(site, other, f"stop{node.number}",
                                  lambda node=node: node.process.send_signal(signal.SIGTERM))
            yield "the node exits", node.process.wait(PATIENT) == 0
            yield "a stop repeats no step", ran_once(other, *steps)
            steps = steps_survive(site, other, f"start{node.number}", node.start)
            wait_until(lambda node=node: leads(node), PATIENT, "the node leads again")
            yield "the return of its leaders repeats no step", ran_once(other, *steps)


def single_server(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1, *DRAIN)
        site.register(node)
        steps = steps_survive(site, node, "stop", lambda: node.process.send_signal(signal.SIGTERM))
        yield "the server exits", node.process.wait(PATIENT) == 0
        node.start()
        yield "a restart repeats no step", ran_once(node, *steps)


def endless_step(binary, folder):
    with Site(binary, folder) as site:
        [node] = site.cluster(1, "--drain", "1s")
        site.register(node)
        with running_steps(node, site.folder / "endless"):
            yield "the drain time ends the wait", node.stop(PATIENT) == 0 and log_says(node, "invoker.drain.expired")


if __name__ == "__main__":
    sys.exit(run(rolling_restart, single_server, endless_step))
