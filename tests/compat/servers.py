"""Starts the servers of an archive, and talks to them."""
import contextlib
import json
import socket
import urllib.error
import urllib.request

from processes import Node

# Small log segments keep the archives small. Retries never end, as the deployment's stored
# address is dead until the test changes it.
SETTINGS = ["--segment-bytes", "8MiB", "--request-bytes-max", "64KiB",
            "--retry-max-interval", "1s", "--retry-max-attempts", "unlimited"]


def nodes_in(folder, binary, count):
    """One server with two shards, or a cluster with one shard on each node. None is started yet."""
    nodes = [Node(binary, folder, number) for number in range(1, count + 1)]
    if count == 1:
        nodes[0].shards = 2
    return nodes


def configure(nodes, *settings):
    """With --join, nodes also find each other after all of them have changed their ports."""
    addresses = ",".join(f"127.0.0.1:{node.ports['node']}" for node in nodes)
    cluster = ["--replication", "2", "--join", addresses] if len(nodes) > 1 else []
    for node in nodes:
        node.arguments = [*SETTINGS, *cluster, *settings]


@contextlib.contextmanager
def killed_afterwards(nodes):
    try:
        yield
    except BaseException:
        for node in nodes:
            print(f"--- log of n{node.number}\n{node.log_end(30)}")
        raise
    finally:
        for node in nodes:  # all at once, so that no node reacts to the death of another
            if node.running():
                node.process.kill()
        for node in nodes:
            node.kill()


def reserve(port):
    """Binds a port without listening, so that connections to it are refused. None if it is in use."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        holder.bind(("127.0.0.1", port))
    except OSError:
        holder.close()
        return None
    return holder


def shards_of_partitions(node):
    """The shard that runs each of the node's replicas, as the shards themselves report it."""
    status = Client([node]).succeed("node", "GET", "/cluster/status")
    [own] = [each["id"] for each in status["nodes"] if each["name"] == f"n{node.number}"]
    return {replica["id"]: replica["shard"] for replica in status["partitions"] if replica["node"] == own}


def spread_over(node, partitions=None):
    """What `shards_of_partitions` returns when all of the node's shards run partitions."""
    return {partition: partition % node.shards for partition in partitions or range(node.partitions)}


class Client:
    """Sends each request to the next node in turn."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.requests = 0

    def request(self, port, method, path, body=None, headers=None):
        """Returns the status and the body of the response, parsed if it is JSON."""
        self.requests += 1
        url = self.nodes[self.requests % len(self.nodes)].url(port, path)
        headers = {"accept": "application/json", **(headers or {})}
        data = None
        if body is not None:
            data = json.dumps(body).encode()
            headers["content-type"] = "application/json"
        try:
            response = urllib.request.urlopen(urllib.request.Request(url, data, headers, method=method), timeout=120)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            text = response.read().decode()
        try:
            return response.status, json.loads(text or "null")
        except ValueError:
            return response.status, text

    def succeed(self, port, method, path, body=None, headers=None):
        status, result = self.request(port, method, path, body, headers)
        if status >= 300:
            raise RuntimeError(f"{method} {path}: status {status}: {result}")
        return result

    def call(self, path, body=None, key=None):
        return self.succeed("ingress", "POST", path, body, {"idempotency-key": key} if key else {})

    def attach(self, invocation):
        return self.succeed("ingress", "GET", f"/restate/invocation/{invocation}/attach")

    def sql(self, query):
        return self.succeed("admin", "POST", "/query", {"query": query})["rows"]

    def statuses(self):
        """The stored status of every invocation, by id."""
        return {row["id"]: row["status"] for row in self.sql("SELECT id, status FROM sys_invocation_status")}
