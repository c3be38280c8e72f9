"""Copies do not fill a slow link's queue, and records do not keep going to a distant node.

    slow_links.py SERVER HANDLERS

Both count bytes, so the speed of the machine decides neither.
"""
import asyncio
import collections
import contextlib
import sys

from bank import PATIENT, Site, insist, is_formed, metric, run, wait_until
from network import Network
from processes import start_all


class ShapedNetwork(Network):
    """Each direction of a connection has a rate, a delay, and a queue without a limit."""

    def __init__(self, pids):
        self.bytes_per_second, self.distances = float("inf"), collections.Counter()
        self.received, self.longest_queue = collections.Counter(), 0
        super().__init__(pids)

    async def _pump(self, reader, writer, is_open):
        source, target = next(way for way, event in self._ways.items() if event is is_open)
        queue, now = asyncio.Queue(), self._loop.time
        queued = busy_until = 0

        async def deliver():
            nonlocal queued
            while (item := await queue.get()) and not writer.is_closing():
                await asyncio.sleep(item[0] - now())
                await is_open.wait()
                writer.write(item[1])
                queued -= len(item[1])
            writer.close()

        delivering = asyncio.create_task(deliver())
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                queued += len(data)
                self.received[target] += len(data)
                self.longest_queue = max(self.longest_queue, queued)
                busy_until = max(busy_until, now()) + len(data) / self.bytes_per_second
                queue.put_nowait((busy_until + self.distances[source] + self.distances[target], data))
        queue.put_nowait(None)
        await delivering


@contextlib.contextmanager
def started_on_shaped_network(site, nodes):
    network = ShapedNetwork(lambda: {f"n{node.number}": node.process.pid for node in nodes if node.running()})
    with contextlib.closing(network):
        doors = [f"127.0.0.1:{network.door(f'n{node.number}', node.ports['node'])}" for node in nodes]
        for node, door in zip(nodes, doors, strict=True):
            node.arguments += ["--replication", "2", "--advertised-node", door, "--join", ",".join(doors)]
        start_all(nodes)
        wait_until(lambda: is_formed(nodes), PATIENT, "the cluster forms")
        site.register(nodes[0])
        insist(nodes[0], "node", "GET", "/cluster/safe")
        yield network


def replaced_over_slow_links(binary, folder):
    with Site(binary, folder) as site:
        dead, *survivors = nodes = [site.node("--replace-after", "2s", "--checkpoint-every", "1s") for _ in range(3)]
        dead.partitions = 24
        with started_on_shaped_network(site, nodes) as network:
            for key in range(400):
                insist(dead, "ingress", "POST", f"/Blob/k{key}/fill", 128 << 10)
            wait_until(lambda: sum(metric(node, "perdure_log_live_bytes") for node in nodes) < 1 << 20,
                       PATIENT, "the log is trimmed")
            network.bytes_per_second, network.longest_queue = 8_000_000, 0
            network.received.clear()
            dead.kill()

            def is_replaced():
                replicas = insist(survivors[0], "node", "GET", "/cluster/status")["partitions"]
                return sum(replica["applied"] > 0 for replica in replicas) == 48 and \
                    all(replica["node"] != 1 for replica in replicas)

            wait_until(is_replaced, 2 * PATIENT, "the replicas are replaced")
            yield "the state has crossed the links", network.received.total() > 10_000_000
            yield f"a queue of {network.longest_queue} bytes does not hold up gossip", network.longest_queue < 2_000_000


def distant_log_node(binary, folder):
    with Site(binary, folder) as site:
        near, _, _ = nodes = [site.node(), site.node(), site.node("--roles", "metadata,log")]
        near.partitions = 1
        with started_on_shaped_network(site, nodes) as network:
            network.distances["n3"] = 0.04

            def share_sent_far():
                before = network.received["n3"]
                for _ in range(5):
                    insist(near, "ingress", "POST", "/Blob/k/fill", 100_000)
                return (network.received["n3"] - before) / 500_000

            # The sequencer's timeout adapts to the stalls that it sees, so this one has no fixed length.
            network.block("n1", "n2")
            yield "a spare takes over from a stalled node", share_sent_far() > 0.5
            network.heal()
            yield "the copies return to the near node", any(share_sent_far() < 0.2 for _ in range(40))


if __name__ == "__main__":
    sys.exit(run(replaced_over_slow_links, distant_log_node))
