"""Rotates every credential of three nodes under load, one node at a time, without a restart or a failed call.

    rotation.py BINARY       last line: "N passed, N failed"
"""
import base64
import collections
import http.client
import json
import re
import ssl
import sys
import threading
import time
from pathlib import Path

from claims import run
from clients import fails, request
from cluster_verbs import in_time
from operator_verbs import perdure
from processes import Node, log_says, wait_until
from service import Handler, Server
from tls import Authority

PATIENT = 90
DAYS = {"old": 10, "new": 90}
SECRETS = {age: f"the-{age}-secret-of-the-cluster" for age in DAYS}
TOKENS = {age: f"the-{age}-token-of-the-client" for age in DAYS}


class SignedHandler(Handler):
    """Refuses a call that names an unknown key, as an SDK does."""

    def do_POST(self):
        header = self.headers["x-restate-jwt-v1"].split(".")[0]
        key = json.loads(base64.urlsafe_b64decode(header + "=="))["kid"]
        if key in self.server.public_keys:
            super().do_POST()
        else:
            self.server.refusals += 1
            self.body()
            self.answer(401, "text/plain", b"")


class Generation:
    """One of each credential, with a CA of its own."""

    def __init__(self, binary, folder, age):
        self._authority = authority = Authority(folder, age)
        authority.new_key("-x509", "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", f"/CN={age}", "-days", str(DAYS[age]),
                          "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:false",
                          "-keyout", "key", "-out", "cert")
        authority.openssl("genpkey", "-algorithm", "ed25519", "-out", "signing")
        self.folder = Path(authority.folder)
        self.ca, self.cert, self.key, self.signing = (
            (self.folder / name).read_text() for name in ("ca.pem", "cert", "key", "signing"))
        checked = perdure(binary, "config", "check", "--request-identity-private-key-pem-file", self.folder / "signing")
        self.public_key = re.search(r"publickeyv1_\w+", checked[1])[0]

    def expired_certificate(self):
        self._authority.openssl("req", "-new", "-key", "key", "-subj", "/CN=expired", "-out", "request")
        self._authority.openssl("x509", "-req", "-in", "request", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "0",
                                "-out", "expired")
        return (self.folder / "expired").read_text()

    def client(self, *trusted):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata="".join(each.ca for each in trusted))
        context.load_cert_chain(self.folder / "cert", self.folder / "key")
        return context


class RotatingNode(Node):
    def __init__(self, binary, folder, number, files):
        self.files = Path(folder, f"credentials{number}")
        self.files.mkdir(mode=0o700)
        settings = {"secret-file": "secret", "tls-cert": "cert", "tls-key": "key", "tls-ca": "ca",
                    "request-identity-private-key-pem-file": "signing"}
        for port in ("ingress", "admin"):
            settings |= {f"{port}-tls-cert": "cert", f"{port}-tls-key": "key", f"{port}-tls-client-ca": "ca",
                         f"{port}-tokens-file": "tokens"}
        super().__init__(binary, folder, number, [f"--{flag}={self.files / name}" for flag, name in settings.items()])
        self.write(files)

    def write(self, files):
        for name, text in files.items():
            (self.files / name).write_text(text)

    def reload(self, files):
        """Returns when the node has loaded the files on every port that uses them."""
        expected = collections.Counter()
        for name in files:
            what, ports = {"secret": ("secret", 1), "tokens": ("tokens", 2), "signing": ('"signing', 1)}.get(
                name, ("certificate", 3))
            expected[what] = ports
        begin = Path(self.log_path).stat().st_size
        self.write(files)

        def reloaded():
            lines = Path(self.log_path).read_bytes()[begin:].decode()
            return collections.Counter(what for _, what in set(re.findall(r"reloaded port=(\S+) what=(\S+)", lines)))

        wait_until(lambda: reloaded() >= expected, PATIENT, f"n{self.number} reloads {list(files)}")


class Load:
    """Calls and probes every node, each time on a new connection."""

    def __init__(self, nodes, tls, token):
        self.nodes, self.tls, self.token = nodes, tls, token
        self.rounds, self.failures = 0, []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self):
        while not self._stopped.wait(0.01):
            for node in self.nodes:
                for port, method, path in (("ingress", "POST", f"/Counter/k{self.rounds % 8}/add"),
                                           ("admin", "GET", "/services"), ("node", "GET", "/health/live")):
                    try:
                        response = request(node.ports[port], method, path, token=self.token, tls=self.tls)
                        if response.status != 200:
                            self.failures.append((node.number, port, response.text))
                    except (OSError, http.client.HTTPException) as error:
                        self.failures.append((node.number, port, repr(error)))
            self.rounds += 1

    def goes_round(self):
        begun = self.rounds
        wait_until(lambda: self.rounds > begun + 1, PATIENT, "the load goes on")

    def stop(self):
        self._stopped.set()
        self._thread.join()


def tokens(*ages):
    return "".join(f"{age} admin {TOKENS[age]}\n" for age in ages)


def secret(proven, *accepted):
    return SECRETS[proven] + "\n" + "".join(f"accept {SECRETS[age]}\n" for age in accepted)


def metrics_of(node, tls):
    return request(node.ports["node"], "GET", "/metrics", tls=tls).text


def days_left(node, tls):
    metrics = metrics_of(node, tls)
    series = re.findall(r'perdure_certificate_expiry_timestamp_seconds\{port="(\w+)",kind="(\w+)"\} (\d+)', metrics)
    return {(port, kind): round((int(expiry) - time.time()) / 86400) for port, kind, expiry in series}


def expected_days(age):
    return {(port, kind): days for port in ("ingress", "admin", "node")
            for kind, days in (("chain", DAYS[age]), ("ca", 3650))}


def rotation(binary, folder):
    old, new = Generation(binary, folder, "old"), Generation(binary, folder, "new")
    files = {"ca": old.ca, "cert": old.cert, "key": old.key, "signing": old.signing, "secret": secret("old"),
             "tokens": tokens("old")}
    *nodes, visitor = (RotatingNode(binary, folder, number, files) for number in (1, 2, 3, 4))
    service = Server(("127.0.0.1", 0), SignedHandler)
    service.public_keys, service.refusals = {old.public_key, new.public_key}, 0
    threading.Thread(target=service.serve_forever, daemon=True).start()
    tls, load = old.client(old, new), None

    def admin(node, method, path, body=None):
        return request(node.ports["admin"], method, path, body, {"accept": "application/json"}, token, tls)

    def total(node):
        query = {"query": "SELECT sum(CAST(value_utf8 AS INT)) AS total FROM state"}
        return admin(node, "POST", "/query", query).json().get("rows", [{}])[0].get("total")

    def visitor_connects():
        """Open links outlive a reload, so only a node that starts shows that new ones can be made."""
        visitor.start()
        answered = in_time(lambda: total(visitor), PATIENT)
        visitor.stop()
        return answered

    try:
        token = TOKENS["old"]
        nodes[0].arguments += ["--replication", "2"]
        visitor.arguments += ["--roles", "admin"]
        for node in (*nodes[1:], visitor):
            node.arguments += ["--join", f"127.0.0.1:{nodes[0].ports['node']}"]
        for node in nodes:
            node.start()
        registration = {"uri": f"http://127.0.0.1:{service.server_port}/", "use_http_11": True}
        yield "the service registers", admin(nodes[0], "POST", "/deployments", registration).status == 201
        yield "each port has the expiry of its certificate and CA", days_left(nodes[0], tls) == expected_days("old")
        load = Load(nodes, tls, token)

        steps = [{"ca": old.ca + new.ca, "secret": secret("old", "new"), "tokens": tokens("old", "new")},
                 {"cert": new.cert, "key": new.key, "secret": secret("new", "old"), "signing": new.signing},
                 {"ca": new.ca, "secret": secret("new"), "tokens": tokens("new")}]
        for number, step in enumerate(steps, 1):
            visitor.write(step)
            for node in nodes:
                node.reload(step)
                load.goes_round()
                if node is nodes[0]:
                    yield f"a node connects in the middle of step {number}", visitor_connects()
            load.tls, load.token = tls, token = new.client(old, new), TOKENS["new"]
            if "signing" in step:
                service.public_keys = {new.public_key}
            load.goes_round()
        yield "a node with only the new credentials connects", visitor_connects()

        nodes[0].write({"key": old.key})
        yield "a key that does not match is reported", \
            in_time(lambda: 'reload_failed{port="node",what="certificate"} 1' in metrics_of(nodes[0], tls))
        nodes[1].write({"cert": new.expired_certificate()})
        yield "an expired certificate is not loaded", \
            in_time(lambda: log_says(nodes[1], "access.reload.failed", "port=node", "expired at"))
        yield "config check warns of it", "expired at" in perdure(binary, "config", "check", *nodes[1].arguments)[1]
        load.goes_round()
        load.stop()
        yield f"no request fails, but {load.failures[:3]}", not load.failures
        yield "the service refuses no attempt", service.refusals == 0
        yield "every call counts once", total(nodes[0]) == len(nodes) * load.rounds
        Path(folder, "old_secret").write_text(secret("old"))
        for node in nodes:
            yield f"n{node.number} has the new expiry", days_left(node, tls) == expected_days("new")
            yield f"n{node.number} refuses the old token", \
                request(node.ports["admin"], "GET", "/services", token=TOKENS["old"], tls=tls).status == 401
            for kind, port in node.ports.items():
                yield f"the {kind} port of n{node.number} refuses the old certificate", \
                    fails(lambda port=port: request(port, "GET", "/health", tls=old.client(new)))
            change = ["cluster", "reconfigure", "--replication", "2", "--node", f"127.0.0.1:{node.ports['node']}",
                      *(f"--tls-{name}={visitor.files / name}" for name in ("cert", "key", "ca")), "--secret-file"]
            codes = [perdure(binary, *change, path)[0] for path in (visitor.files / "secret", f"{folder}/old_secret")]
            yield f"n{node.number} accepts only the new secret", codes == [0, 1]
            yield f"the audit log of n{node.number} has the certificate and the value", \
                in_time(lambda node=node: log_says(node, "audit port=node", "CN=new", "body=2"))
    finally:
        if load is not None:
            load.stop()
        for node in (*nodes, visitor):
            node.kill()
        service.shutdown()
        service.server_close()


if __name__ == "__main__":
    sys.exit(run(rotation))
