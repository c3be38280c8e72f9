"""Restate's own server as a process. It starts only in a network namespace that has nothing but loopback."""
import contextlib
import http.client
import os
import socket
import subprocess
import urllib.request

from processes import Node, wait_until


class RestateServer(Node):
    def __init__(self, binary, folder, number=0, **settings):
        super().__init__(binary, folder, number)
        self.settings = settings

    def __enter__(self):
        if [name for _, name in socket.if_nameindex()] != ["lo"]:
            raise RuntimeError("run this in a network namespace with loopback alone, as ./dev nightly migration does")
        address = {kind: f"127.0.0.1:{port}" for kind, port in self.ports.items()}
        settings = {"BASE_DIR": self.folder, "DEFAULT_NUM_PARTITIONS": "4", "LISTEN_MODE": "tcp",
                    "BIND_ADDRESS": address["node"], "ADVERTISED_ADDRESS": self.url("node"),
                    "INGRESS__BIND_ADDRESS": address["ingress"], "ADMIN__BIND_ADDRESS": address["admin"],
                    "DISABLE_TELEMETRY": "true", "LOG_FILTER": "warn"} | self.settings
        self.process = subprocess.Popen([self.binary, *self.arguments], stdout=self._log, stderr=self._log,
                                        env=os.environ | {f"RESTATE_{name}": value for name, value in settings.items()})
        wait_until(self._answers_queries, 120, "Restate's server answers a query")
        return self

    def _answers_queries(self):
        request = urllib.request.Request(self.url("admin", "/query"), b'{"query": "select count(*) from state"}',
                                         {"content-type": "application/json", "accept": "application/json"})
        with contextlib.suppress(OSError, http.client.HTTPException), \
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
            return bool(response.read())
        return False

    def __exit__(self, *_):
        self.kill()


@contextlib.contextmanager
def two_nodes(binary, folder, first=None):
    """Yields a cluster of two. The second node has no partitions, so its queries cross the network."""
    with first or RestateServer(binary, folder) as one, \
            RestateServer(binary, folder, 100, **one.settings, NODE_NAME="second", AUTO_PROVISION="false",
                          ROLES='["admin", "http-ingress"]',
                          METADATA_CLIENT__ADDRESSES=f'["{one.url("node")}"]') as two:
        yield one, two
