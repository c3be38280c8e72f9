"""Deployments by DNS name, in namespaces of their own with a DNS server of the test: names.py BINARY

Exits with 77 if the machine allows no such namespaces.
"""
import collections
import concurrent.futures
import contextlib
import http.server
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import threading
import urllib.error
import urllib.request

from claims import run
from processes import Node, free_port, wait_until
from service import END, OUTPUT, field

NAMESPACES = ["unshare", "--map-root-user", "--net", "--mount"]
RECORDS = {}  # The server ignores questions for a name whose addresses are None.
CALLS = collections.Counter()  # by address
IGNORED = threading.Event()


def serve_dns(server):
    while True:
        question, client = server.recvfrom(512)
        addresses = RECORDS.get(question[13:13 + question[12]].decode(), [])
        if addresses is None:
            IGNORED.set()
            continue
        end = question.index(0, 12) + 5
        answers = addresses if question[end - 4:end - 2] == b"\0\1" else []
        server.sendto(question[:2] + struct.pack(">5H", 0x8180, 1, len(answers), 0, 0) + question[12:end] + b"".join(
            struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(each) for each in answers), client)


class Replicas(http.server.BaseHTTPRequestHandler):
    """Serves one service, which is named after the host, on every loopback address."""

    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionResetError):
            super().handle()

    def do_GET(self):
        service = {"name": self.headers["host"].split(".")[0], "ty": "SERVICE", "handlers": [{"name": "call"}]}
        manifest = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 5,
                    "services": [service]}
        self.respond("application/vnd.restate.endpointmanifest.v1+json", json.dumps(manifest).encode(), closes=True)

    def do_POST(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        while "content-length" not in self.headers and len(self.rfile.read(int(self.rfile.readline(), 16) + 2)) > 2:
            pass
        CALLS[self.connection.getsockname()[0]] += 1
        output = field(14, field(1, b""))
        self.respond(self.headers["content-type"],
                     struct.pack(">HHI", OUTPUT, 0, len(output)) + output + struct.pack(">HHI", END, 0, 0))

    def respond(self, content_type, body, closes=False):
        self.send_response(200)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(len(body)))
        self.send_header("connection", "close" if closes else "keep-alive")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def post(node, port, path, body=None):
    """Returns the status."""
    request = urllib.request.Request(node.url(port, path), json.dumps(body).encode() if body else b"",
                                     {"content-type": "application/json"})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=100) as response:
            return response.status
    except (urllib.error.HTTPError, TimeoutError):
        return 0


def by_name(binary, folder):
    for name, text in (("resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n"),
                       ("nsswitch.conf", "hosts: files dns\n")):
        pathlib.Path(folder, name).write_text(text)
        subprocess.run(["mount", "--bind", f"{folder}/{name}", f"/etc/{name}"], check=True)
    dns = socket.socket(type=socket.SOCK_DGRAM)
    dns.bind(("127.0.0.1", 53))
    port = free_port()
    http.server.ThreadingHTTPServer.request_queue_size = 128
    for serve in (lambda: serve_dns(dns), http.server.ThreadingHTTPServer(("0.0.0.0", port), Replicas).serve_forever):
        threading.Thread(target=serve, daemon=True).start()
    node = Node(binary, folder, 1, ["--no-proxy", "*"])
    node.start()

    def register(name, *addresses):
        RECORDS[name] = list(addresses)
        return post(node, "admin", "/deployments", {"uri": f"http://{name}.test:{port}", "use_http_11": True})

    def call_busily():
        with concurrent.futures.ThreadPoolExecutor(12) as callers:
            return set(callers.map(lambda _: post(node, "ingress", "/spread/call"), range(120)))

    try:
        register("spread", "127.0.1.1", "127.0.1.2", "127.0.1.3")
        yield "calls succeed", call_busily() == {200}
        yield f"each address of a name gets some: {CALLS}", len(CALLS) == 3
        RECORDS["spread"].append("127.0.1.4")

        register("silent", "127.0.2.1")
        RECORDS["silent"] = None
        wait_until(lambda: post(node, "ingress", "/silent/call/send") and IGNORED.wait(0.5), 100,
                   "its name is asked for")
        for _ in range(50):
            post(node, "ingress", "/silent/call/send")
        yield "a name whose server is silent holds up no other", register("healthy", "127.0.3.1") == 201

        wait_until(lambda: threading.Event().wait(1) or (call_busily() and CALLS["127.0.1.4"]), 100,
                   "a new address is used")
        yield "the server stops while a lookup waits", node.stop() == 0
    finally:
        node.kill()


if __name__ == "__main__":
    if [name for _, name in socket.if_nameindex()] == ["lo"] and "IN_OWN_NAMESPACES" in os.environ:
        sys.exit(run(by_name))
    inside = [*NAMESPACES, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run([*inside, "true"], check=False).returncode != 0:
        print("skipped: this machine allows no user namespaces, or lacks the program ip")
        sys.exit(77)
    sys.exit(subprocess.run([*inside, sys.executable, *sys.argv], env=os.environ | {"IN_OWN_NAMESPACES": "1"},
                            check=False).returncode)
