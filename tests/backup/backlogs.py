"""A backlog that is larger than a server's memory for it waits on disk, and other services are served meanwhile.

    backlogs.py SERVER HANDLERS
"""
import contextlib
import http.client
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

from bank import PATIENT, Site, drains, insist, metric, request, run, wait_until
from service import Service

SENDS = 9_500  # With 128 MiB, each of two shards has places for 9,000.
CLIENTS = 16


def send_all(node, path):
    """Returns the responses that were not 202."""
    def client(number):
        refusals = set()
        link = http.client.HTTPConnection("127.0.0.1", node.ports["ingress"], timeout=PATIENT)
        with contextlib.closing(link):
            for key in range(number, SENDS, CLIENTS):
                link.request("POST", path.format(key), "1", {"content-type": "application/json"})
                response = link.getresponse()
                text = response.read().decode()
                if response.status != 202:
                    refusals.add(f"{response.status} {text}")
        return refusals

    with ThreadPoolExecutor(CLIENTS) as clients:
        return set().union(*clients.map(client, range(CLIENTS)))


def serves_neighbour(node):
    statuses = {request(node, "ingress", "POST", path, "a")[0] for path in ["/Echo/echo", "/Echo/echo/send"] * 50}
    drains(node, "Echo")
    return statuses == {200, 202}


def small_server(site, *arguments):
    node = site.node("--memory", "128MiB", "--log-level", "error", *arguments)
    node.shards, node.partitions = 2, 1
    node.start()
    site.register(node)
    counter = Service()
    insist(node, "admin", "POST", "/deployments", {"uri": counter.url, "use_http_11": True})
    return node, counter


def in_memory(node):
    return sum(metric(node, f'perdure_invocations{{state="{state}"}}') for state in ("running", "queued", "retrying"))


def silent_deployment(accepts):
    """The deployment refuses connections, or accepts them and never responds."""
    def script(binary, folder):
        with Site(binary, folder) as site, contextlib.ExitStack() as stack:
            node, counter = small_server(site)
            port = stack.enter_context(counter.die())
            if accepts:
                port.listen(4096)
            refusals = send_all(node, "/Counter/k{}/add/send")
            yield f"every send is accepted: {refusals}", not refusals
            for when in ("at first", "after a restart"):
                yield f"{when}, another service is served", serves_neighbour(node)
                wait_until(lambda: "service Counter has a backlog" in site.ask(node, "cluster", "status")[1], PATIENT,
                           f"{when}, the status names the service")
                wait_until(lambda: metric(node, 'perdure_backlog_in_memory{service="Counter"}') > 0, PATIENT,
                           f"{when}, so does a metric")
                count = in_memory(node)
                yield f"{when}, much of the backlog is on disk: {count} are not", count < SENDS * 0.6
                node.kill()
                node.start()
            insist(node, "admin", "POST", "/jobs", {"action": "kill", "filter": "target_service_name = 'Counter'"})
            drains(node, "Counter")
            yield "a job kills it all", in_memory(node) == 0

    return script


def many_scopes(binary, folder):
    """A lane takes memory, so a flood of them is refused."""
    with Site(binary, folder) as site:
        node, _ = small_server(site)
        insist(node, "admin", "POST", "/services/Counter/pause")
        refusals = send_all(node, "/restate/scope/s{}/send/Counter/k/add")
        yield (f"the refusal names the service: {refusals}",
               refusals and all(text.startswith("429") and "'Counter'" in text for text in refusals))
        yield "another service is served", serves_neighbour(node)


def waiting_clients(binary, folder):
    with Site(binary, folder) as site, contextlib.ExitStack() as links:
        node, counter = small_server(site, "--concurrent-requests-max", "40")
        links.enter_context(counter.die())
        for key in range(150):
            link = links.enter_context(socket.create_connection(("127.0.0.1", node.ports["ingress"])))
            link.sendall(f"POST /Counter/k{key}/add HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\n\r\n".encode())
        wait_until(lambda: metric(node, "perdure_requests") == 80, PATIENT, "both shards have all their requests")
        status, text = request(node, "ingress", "POST", "/Counter/k/add")
        yield f"the refusal names the service: {status} {text}", status == 429 and "'Counter'" in text
        yield "so does the status", "service Counter has a backlog" in site.ask(node, "cluster", "status")[1]
        yield "another service is served", serves_neighbour(node)


if __name__ == "__main__":
    sys.exit(run(silent_deployment(accepts=False), silent_deployment(accepts=True), many_scopes, waiting_clients))
