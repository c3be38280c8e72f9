"""Measures how long clients wait when one of three nodes is killed, frozen or stopped gracefully.

Each client adds to an object of its own through the surviving nodes, one request at a time and
without a pause. A `silent` node is frozen with SIGSTOP, so it closes no connection, like a machine
that loses power. Each round reports:

    longest wait   the longest time between two responses to one client
    normal         the time after which p99 latency, in every half second, stays within three times
                   its earlier value plus 50 ms
    failed         the number of requests that failed and were retried
    false alarms   how often a node was suspected under the load before the failure (Perdure only)

Victims of Perdure; the reference server always loses each node in turn:

    metadata-leader     the node that leads the metadata group, and so runs the controller
    metadata-follower   one of the other two
    busiest             the node that leads the most partitions
    in-turn             n1, n2, n3, n1 and so on
"""
import argparse
import asyncio
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from load import register  # noqa: E402
from processes import Node, wait_until  # noqa: E402
from service import Service  # noqa: E402

WAYS = ("kill -9", "silent", "stop")
VICTIMS = ("metadata-leader", "metadata-follower", "busiest", "in-turn")
BEFORE = 3.0  # seconds of load before a node fails
REQUEST_TIMEOUT = 60  # seconds


class Reference(Node):
    """The same three verbs of another server."""

    def __init__(self, binary, folder, number, peers):
        super().__init__(binary, folder, number)
        self.peers = peers

    def launch(self):
        config = os.path.join(os.path.dirname(self.folder), f"n{self.number}.toml")
        addresses = [f"http://127.0.0.1:{peer.ports['node']}" for peer in self.peers]
        with open(config, "w") as file:
            file.write(f'''
node-name = "n{self.number}"
cluster-name = "failover"
auto-provision = {"true" if self.number == 1 else "false"}
base-dir = "{self.folder}"
bind-address = "127.0.0.1:{self.ports['node']}"
advertised-address = "http://127.0.0.1:{self.ports['node']}"
default-num-partitions = 4
default-replication = 2
log-filter = "warn"
disable-telemetry = true
[metadata-client]
addresses = {json.dumps(addresses)}
[bifrost]
default-provider = "replicated"
[ingress]
bind-address = "127.0.0.1:{self.ports['ingress']}"
[admin]
bind-address = "127.0.0.1:{self.ports['admin']}"
''')
        self.process = subprocess.Popen([self.binary, "--config-file", config],
                                        stdout=self._log, stderr=self._log, start_new_session=True)
        self.starts += 1

    def wait_ready(self, within=60):
        def serves():
            for kind, path in (("admin", "/health"), ("ingress", "/restate/health")):
                try:
                    with urllib.request.urlopen(self.url(kind, path), timeout=1):
                        pass
                except OSError:
                    return False
            return True

        wait_until(serves, within, f"n{self.number} serves\n{self.log_end()}")


class Client:
    def __init__(self, number: int, ports: list[int]) -> None:
        self.number, self.ports = number, ports
        self.stopping = False
        self.answers: list[tuple[float, float]] = []  # (begun, ended)
        self.failed: list[tuple[float, float]] = []
        self._connection: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def run(self) -> None:
        """Retries under the same idempotency key, and checks that each add counts exactly once."""
        count = None
        while not self.stopping:
            begun = time.monotonic()
            key = f"{self.number}-{time.monotonic_ns()}"
            while (body := await self._try_add(key)) is None:
                if time.monotonic() > begun + REQUEST_TIMEOUT:
                    raise TimeoutError(f"client {self.number} got no response for {REQUEST_TIMEOUT} s")
                await asyncio.sleep(0.01)
            if count is not None and int(body) != count + 1:
                raise RuntimeError(f"the counter of client {self.number} went from {count} to {int(body)}")
            count = int(body)
            self.answers.append((begun, time.monotonic()))
        self._disconnect()

    async def _try_add(self, key: str) -> bytes | None:
        tried = time.monotonic()
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT):
                return await self._add(key)
        except (OSError, asyncio.IncompleteReadError):
            self.failed.append((tried, time.monotonic()))
            self._disconnect()
            return None

    async def _add(self, key: str) -> bytes:
        if self._connection is None:
            port = self.ports[(self.number + len(self.failed)) % len(self.ports)]
            self._connection = await asyncio.open_connection("127.0.0.1", port)
        reader, writer = self._connection
        writer.write(f"POST /Counter/c{self.number}/add HTTP/1.1\r\nhost: failover\r\n"
                     f"idempotency-key: {key}\r\ncontent-length: 0\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        if not head.startswith(b"http/1.1 200"):
            raise OSError(head.splitlines()[0].decode())
        return await reader.readexactly(int(head.split(b"\r\ncontent-length:")[1].split(b"\r\n")[0]))

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connection[1].close()
        self._connection = None


def p99(spans):
    took = sorted(ended - begun for begun, ended in spans)
    return took[int(len(took) * 0.99)] if took else float("inf")


def status_of(node: Node) -> Any:
    with urllib.request.urlopen(node.url("node", "/cluster/status"), timeout=5) as answer:
        return json.load(answer)


def leaders_of(nodes: list[Node]) -> tuple[Node | None, list[Node]]:
    """The metadata leader, and the leader of each partition that has one."""
    status = status_of(nodes[0])
    by_name = {f"n{node.number}": node for node in nodes}
    by_id = {node["id"]: by_name[node["name"]] for node in status["nodes"]}
    return (by_id.get(status["metadata"]["leader"]),
            [by_id[p["node"]] for p in status["partitions"] if p["mode"] == "leader"])


def is_balanced(nodes: list[Node], servers: list[Node]) -> bool:
    metadata_leader, leaders = leaders_of(nodes)
    return metadata_leader is not None and len(leaders) == nodes[0].partitions and set(leaders) == set(servers)


def choose_victim(nodes: list[Node], choice: str, turn: int) -> Node:
    servers = nodes[:3]
    if choice == "in-turn":
        return servers[turn % 3]
    metadata_leader, leaders = leaders_of(nodes)
    if choice == "busiest":
        return max(servers, key=leaders.count)
    if choice == "metadata-follower":
        return [node for node in servers if node is not metadata_leader][turn % 2]
    if metadata_leader is None:
        sys.exit("the metadata group lost its leader between two rounds")
    return metadata_leader


def suspicions(nodes: list[Node]) -> int:
    return sum(1 for node in nodes for line in pathlib.Path(node.log_path).read_bytes().splitlines()
               if b"node.health" in line and b"is=suspect" in line)


async def fail_under_load(nodes: list[Node], victim: Node, how: str, seconds: float,
                          clients: list[Client]) -> tuple[float, float, int]:
    """When the failure began, when it was complete, and the false alarms before it."""
    suspected = suspicions(nodes)
    async with asyncio.TaskGroup() as tasks:
        for client in clients:
            tasks.create_task(client.run())
        await asyncio.sleep(BEFORE)
        false_alarms = suspicions(nodes) - suspected
        went = time.monotonic()
        if how == "silent":
            os.killpg(victim.process.pid, signal.SIGSTOP)
        else:
            await asyncio.to_thread(victim.kill if how == "kill -9" else lambda: victim.stop(60))
        left = time.monotonic()
        await asyncio.sleep(max(0, seconds - (left - went)))
        for client in clients:
            client.stopping = True
    return went, left, false_alarms


def measure(nodes, victim, how, told):
    """One node fails under load, and is restarted."""
    seconds = told.seconds
    ports = [node.ports["ingress"] for node in nodes[3:] or nodes if node is not victim]
    clients = [Client(number, ports) for number in range(told.clients)]
    went, left, false_alarms = asyncio.run(fail_under_load(nodes, victim, how, seconds, clients))
    victim.kill()
    victim.start()
    answers = [span for client in clients for span in client.answers]
    before = p99([span for span in answers if went - BEFORE + 1 < span[1] < went])
    # Every gap counts: an answer may have been on its way, and a stop in order takes its time.
    gaps = [max((two[1] - one[1] for one, two in zip(client.answers, client.answers[1:])
                 if two[1] > went), default=float("inf")) for client in clients]
    halves = [went + half / 2 for half in range(int(seconds * 2))]
    slow = [half + 0.5 - went for half in halves
            if p99([span for span in answers if half < span[1] <= half + 0.5])
            > max(3 * before, before + 0.05)]
    failed = sum(1 for client in clients for span in client.failed if span[1] > went)
    return {"longest_wait": max(gaps), "p99_before": before,
            "normal": max(slow, default=0.0), "failed": failed, "stopped_in": left - went,
            "answers": len(answers), "false_alarms": false_alarms,
            "rate_before": sum(1 for span in answers if span[1] < went) / BEFORE}


def start_cluster(told, which, folder):
    if which == "perdure":
        nodes = [Node(told.binary, folder, number, ["--log-level", "info"]) for number in (1, 2, 3)]
        if told.separate_ingress:
            nodes.append(Node(told.binary, folder, 4, ["--log-level", "info", "--roles", "ingress"]))
    else:
        nodes = []
        nodes += [Reference(told.reference, folder, number, nodes) for number in (1, 2, 3)]
    if which == "perdure":
        nodes[0].arguments += ["--replication", "2"]
        for node in nodes[1:]:
            node.arguments += ["--join", f"127.0.0.1:{nodes[0].ports['node']}"]
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_ready(120)
    time.sleep(5)  # leaders are spread
    return nodes


def measure_server(told, which, service_url):
    folder = tempfile.mkdtemp(prefix="failover-")
    nodes, rounds = [], []
    try:
        nodes = start_cluster(told, which, folder)
        register(nodes[0], service_url)
        time.sleep(3)  # everybody knows it
        for number in range(told.rounds):
            for how in told.ways:
                choice, turn = "in-turn", number
                if which == "perdure":
                    wait_until(lambda: is_balanced(nodes, nodes[:3]), 60, "each of three nodes leads a partition")
                    choice, turn = told.victims[number % len(told.victims)], number // len(told.victims)
                victim = choose_victim(nodes, choice, turn)
                found = measure(nodes, victim, how, told)
                rounds.append({"server": which, "how": how, "node": victim.number, "victim": choice, **found})
                print(f"{which:<10} {how:<8} n{victim.number} {choice:<17} longest wait {found['longest_wait']:6.2f} s"
                      f"  normal {found['normal']:4.1f} s  failed {found['failed']}  before: "
                      f"{found['rate_before']:.0f}/s, p99 {found['p99_before'] * 1e3:.1f} ms, "
                      f"false alarms {found['false_alarms']}", flush=True)
                if which != "perdure":
                    time.sleep(8)  # leaders are spread again
    finally:
        for node in nodes:
            node.kill()
        shutil.rmtree(folder, ignore_errors=True)
    return rounds


@contextlib.contextmanager
def counter_service(binary: str | None) -> Iterator[str]:
    """Yields its URL."""
    if binary is None:
        with contextlib.closing(Service()) as service:
            yield service.url
        return
    with subprocess.Popen([binary], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        try:
            yield "http://" + process.stdout.readline().removeprefix("ready ").strip()
        finally:
            process.kill()


def names_in(text: str, allowed: tuple[str, ...]) -> list[str]:
    names = [name.strip() for name in text.split(",")]
    for name in names:
        if name not in allowed:
            raise argparse.ArgumentTypeError(f"unknown value '{name}'; use one of: {', '.join(allowed)}")
    return names


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", help="the perdure binary")
    parser.add_argument("--reference", help="a Restate server binary to measure too")
    parser.add_argument("--service", help="the counter_service binary (default: a slower service in Python)")
    parser.add_argument("--rounds", type=int, default=4, help="rounds for each kind of failure (default: 4)")
    parser.add_argument("--clients", type=int, default=64, help="adds in flight (default: 64)")
    parser.add_argument("--seconds", type=float, default=15, help="seconds to measure after the failure (default: 15)")
    parser.add_argument("--ways", type=lambda text: names_in(text, WAYS), default=",".join(WAYS),
                        help="kinds of failure (default: %(default)s)")
    parser.add_argument("--victims", type=lambda text: names_in(text, VICTIMS),
                        default="metadata-leader,metadata-follower",
                        help="which node fails, from round to round (default: %(default)s)")
    parser.add_argument("--separate-ingress", action="store_true",
                        help="send Perdure's load through a fourth node that has only the ingress role")
    parser.add_argument("--json", help="file for the results as JSON")
    told = parser.parse_args()
    if min(told.rounds, told.clients, told.seconds) < 1:
        parser.error("--rounds, --clients and --seconds must be at least 1")
    rounds = []
    with counter_service(told.service) as service_url:
        for which in ["perdure"] + (["reference"] if told.reference else []):
            rounds += measure_server(told, which, service_url)
    print(f"\n{'server':<10} {'how':<8} {'longest wait, s':>24} {'normal, s':>12} {'failed':>8}"
          f"\n{'':19} {'min, median, max':>24} {'median':>12} {'total':>8}")
    for which in dict.fromkeys(each["server"] for each in rounds):
        for how in told.ways:
            of = [each for each in rounds if each["server"] == which and each["how"] == how]
            waits = sorted(each["longest_wait"] for each in of)
            normal = sorted(each["normal"] for each in of)
            print(f"{which:<10} {how:<8} {waits[0]:8.2f} {waits[len(waits) // 2]:7.2f} {waits[-1]:7.2f} "
                  f"{normal[len(normal) // 2]:12.1f} {sum(each['failed'] for each in of):8d}")
    if told.json:
        with open(told.json, "w") as file:
            json.dump(rounds, file, indent=1)
    return 0


if __name__ == "__main__":
    sys.exit(main())
