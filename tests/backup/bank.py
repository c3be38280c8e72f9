"""What the backup tests share: clusters, the handlers of bank.cpp, and a load of transfers."""

import collections
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import random
import subprocess
import sys
import threading
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / name) for name in ("cluster", "s3")]
from claims import run  # noqa: E402
from processes import Node, log_says, start_all, wait_until  # noqa: E402

__all__ = ["PATIENT", "Bank", "Site", "drains", "insist", "is_formed", "log_says", "metric", "request", "run",
           "sql", "wait_until"]

ACCOUNTS = [f"a{number}" for number in range(12)]
PATIENT = 120  # seconds; only a failing test waits so long


def request(node, port, method, path, body=None, headers=None, timeout=PATIENT):
    """Returns (status, text). The status is 0 if there was no response."""
    headers = {"accept": "application/json", **(headers or {})}
    if body is not None:
        headers["content-type"] = "application/json"
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.ports[port], timeout=timeout)) as link:
            link.request(method, path, None if body is None else json.dumps(body), headers)
            response = link.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)


def insist(node, port, method, path, body=None, headers=None):
    """Repeats a request until it succeeds, and returns its JSON."""
    deadline = time.monotonic() + PATIENT
    while True:
        status, text = request(node, port, method, path, body, headers)
        if status // 100 == 2:
            return json.loads(text) if text else None
        if time.monotonic() > deadline:
            raise RuntimeError(f"{method} {path}: {status} {text}\n{node.log_end()}")
        time.sleep(0.05)


class Site:
    """Starts servers and the handlers in one folder, and kills them all at the end."""

    def __init__(self, binary, folder, environment=None, handlers=None):
        self.binary, self.folder = binary, pathlib.Path(folder)
        self.environment = environment or os.environ | {"AWS_EC2_METADATA_DISABLED": "true"}
        self.nodes = []
        self._numbers = itertools.count(1)
        self._handlers = subprocess.Popen([handlers or sys.argv[2]], stdout=subprocess.PIPE,
                                          stderr=subprocess.DEVNULL, text=True)
        self.endpoint = "http://" + self._handlers.stdout.readline().split()[1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.kill()
        self._handlers.kill()
        self._handlers.wait()

    def node(self, *arguments):
        """A server that is not started yet."""
        node = Node(self.binary, str(self.folder), next(self._numbers), arguments)
        node.environment = self.environment
        self.nodes.append(node)
        return node

    def cluster(self, size, *arguments):
        """Starts `size` servers with the same arguments, and returns when every partition has a leader."""
        nodes = [self.node(*arguments) for _ in range(size)]
        for node in nodes if size > 1 else []:
            node.arguments += ["--join", ",".join(f"127.0.0.1:{other.ports['node']}" for other in nodes)]
        start_all(nodes)
        wait_until(lambda: is_formed(nodes), PATIENT, "the cluster forms")
        return nodes

    def register(self, node):
        insist(node, "admin", "POST", "/deployments", {"uri": self.endpoint})

    def perdure(self, *words):
        """Returns (exit code, standard output, standard error)."""
        done = subprocess.run([self.binary, *map(str, words)], capture_output=True, text=True, timeout=PATIENT,
                              env=self.environment, check=False)
        return done.returncode, done.stdout, done.stderr

    def ask(self, node, *words):
        return self.perdure(*words, "--node", f"127.0.0.1:{node.ports['node']}")

    def create(self, node, *flags):
        """Returns the name of a new restore point."""
        code, out, err = self.ask(node, "backup", "create", "--json", "--timeout", "100s", *flags)
        if code != 0:
            raise RuntimeError(f"backup create: {err}\n{node.log_end()}")
        return json.loads(out)["point"]

    def refusal(self, *arguments):
        """Starts a server that is expected to exit. Returns (exit code, log, node)."""
        node = self.node(*arguments)
        node.launch()
        return node.process.wait(PATIENT), node.log_end(100), node


def is_formed(nodes):
    status, text = request(nodes[0], "node", "GET", "/cluster/status")
    if status != 200:
        return False
    cluster = json.loads(text)
    led = {replica["id"] for replica in cluster["partitions"] if replica["mode"] == "leader"}
    every = {replica["id"] for replica in cluster["partitions"]}
    return len(cluster["metadata"].get("voters", [])) == len(nodes) and every and led == every


def metric(node, name):
    for line in request(node, "node", "GET", "/metrics")[1].splitlines():
        if line.startswith(name + " "):
            return float(line.split()[1])
    return None


def sql(node, query):
    return insist(node, "admin", "POST", "/query", {"query": query})["rows"]


def unfinished(node, service):
    return sql(node, "select count(*) as n from sys_invocation "
                     f"where status != 'completed' and target_service_name = '{service}'")[0]["n"]


def drains(node, service):
    while left := unfinished(node, service):
        wait_until(lambda left=left: time.sleep(0.2) or unfinished(node, service) < left, PATIENT,
                   f"one of {left} invocations ends")


class Bank:
    """Transfers between accounts, each under an idempotency key, and what the clients were told."""

    def __init__(self):
        self.sent, self.receipts = {}, {}
        self._keys = itertools.count()

    def transfer(self, node, sleep_ms=0, send=False):
        key = f"t{next(self._keys)}"
        source, target = random.sample(ACCOUNTS, 2)
        self.sent[key] = {"from": source, "to": target, "amount": random.randint(1, 1000), "sleep_ms": sleep_ms}
        status, text = request(node, "ingress", "POST", "/Bank/transfer" + ("/send" if send else ""), self.sent[key],
                               {"idempotency-key": key}, timeout=20)
        if status == 200 and not send:
            self.receipts[key] = json.loads(text)
        return status

    def complete(self, node, count):
        """Returns after `count` more transfers were acknowledged."""
        goal = len(self.receipts) + count
        wait_until(lambda: self.transfer(node) == 200 and len(self.receipts) >= goal, PATIENT, "transfers")

    def wait_for_more(self, count):
        goal = len(self.receipts) + count
        wait_until(lambda: len(self.receipts) >= goal, PATIENT, "transfers under load")

    @contextlib.contextmanager
    def load(self, nodes, clients=8):
        stopped = threading.Event()

        def client():
            while not stopped.is_set():
                if self.transfer(random.choice(nodes), sleep_ms=random.choice([0, 0, 0, 30])) != 200:
                    stopped.wait(0.1)

        threads = [threading.Thread(target=client) for _ in range(clients)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stopped.set()
            for thread in threads:
                thread.join()

    def expected(self, keys):
        balances = collections.Counter(dict.fromkeys(ACCOUNTS, 0))
        for key in keys:
            order = self.sent[key]
            balances.update({order["from"]: -order["amount"], order["to"]: order["amount"]})
        return dict(balances)

    @staticmethod
    def balances(node):
        return {account: insist(node, "ingress", "POST", f"/Account/{account}/balance") for account in ACCOUNTS}

    @staticmethod
    def settled_transfers(node):
        """Waits until every invocation has finished. Returns the keys of the transfers."""
        wait_until(lambda: not sql(node, "select id from sys_invocation where status != 'completed' limit 1"),
                   PATIENT, "every invocation finishes")
        rows = sql(node, "select idempotency_key from sys_invocation where target_service_name = 'Bank'")
        return {row["idempotency_key"] for row in rows}

    def audit(self, node, must_have, where):
        """Claims about a restored cluster, which must have the transfers in `must_have`."""
        restored = self.settled_transfers(node)
        yield f"{where}: no transfer that the backup covered is missing", set(must_have) <= restored
        yield f"{where}: each restored transfer moved its money once", self.balances(node) == self.expected(restored)
        sample = random.sample(sorted(must_have), min(len(must_have), 20))
        again = {key: insist(node, "ingress", "POST", "/Bank/transfer", self.sent[key], {"idempotency-key": key})
                 for key in sample}
        yield f"{where}: kept results answer repeated requests", \
            all(receipt == self.receipts.get(key, receipt) for key, receipt in again.items())
        yield f"{where}: repeated requests move no money", self.balances(node) == self.expected(restored)
