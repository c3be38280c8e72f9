"""Checks who may use the ports of a real server: roles, the secret, browsers, TLS and Unix sockets.

    access.py BINARY       last line: "N passed, N failed"
"""
import hashlib
import hmac
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import stat
import sys
import time

from claims import run
from clients import connect, fails, request, send
from cluster_verbs import in_time
from operator_verbs import SECRET, file_with_secret, perdure
from processes import Node, log_says
from service import Service
from tls import Authority

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
TOKENS = {role: f"token-for-{role}-0123456789" for role in ("invoke", "read", "admin")}
RIGHTS = ("invoke", "observe", "read", "operate", "deploy", "admin")
FIREFOX = {"user-agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"}
DATA, HEADERS, RST_STREAM, SETTINGS, PING = 0, 1, 3, 4, 6  # HTTP/2 frame types
END_STREAM, END_HEADERS = 1, 4
CREDENTIAL = "credential-of-the-deployment"


def tokens_file(folder, roles=TOKENS):
    path = pathlib.Path(folder, "tokens")
    path.write_text("".join(f"the-{role} {role} {TOKENS[role]}\n" for role in roles))
    return str(path)


def registration(service):
    return {"uri": service.url, "use_http_11": True,
            "additional_headers": {"authorization": CREDENTIAL, "x-quoted": 'a"b'}}


def proof(method, path):
    now = int(time.time() * 1000)
    digest = hmac.new(SECRET.encode(), f"{now}\n{method}\n{path}\n".encode(), hashlib.sha256)
    return {"perdure-proof": f"{now} {digest.hexdigest()}"}


def paths_of(openapi):
    return [re.sub(r"\{\w+\}", "x", path) for path in openapi.json()["paths"]]


def walk(port, paths, expected):
    """Returns the requests that were not treated as `expected(method, path, role)` says."""
    wrong = []
    for path in paths:
        for method in METHODS:
            for role, token in {None: None, "unknown": "x" * 32, **TOKENS}.items():
                status = request(port, method, path, token=token).status
                if (status if status in (401, 403) else "admitted") != expected(method, path, role):
                    wrong.append((method, path, role, status))
    return wrong


def verdict(role, needed):
    if needed is None or role in (needed, "admin"):
        return "admitted"
    return 403 if role in TOKENS else 401


def at_admin(method, path, role):
    path = path.removeprefix("/v3")
    if method in ("GET", "HEAD"):
        return verdict(role, None if path in ("/health", "/", "/ui/", "/ui/x", "/console/sign-in") else "read")
    return verdict(role, "read" if (method, path) == ("POST", "/query") else "admin")


def at_ingress(method, path, role):
    is_probe = method in ("GET", "HEAD") and path == "/restate/health"
    return verdict(role, None if is_probe else "invoke")


def at_node(method, path, _role):
    is_open = re.fullmatch(r"/health(/live|/ready)?|/metrics|/cluster/(status|partitions|logs)|/log(/0(/tail)?)?", path)
    return "admitted" if is_open and method in ("GET", "HEAD") else 403


def frames_of_a_slow_post(port):
    """Sends the body only after the response, and returns the types of the frames received."""
    def frame(kind, flags, stream, payload):
        return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload

    def read_through(wanted):
        kinds = []
        while wanted not in kinds:
            head = received.read(9)
            received.read(int.from_bytes(head[:3]))
            kinds.append(head[3])
        return kinds

    post = b"\x83\x86\x84\x01\x09localhost"  # HPACK for POST http://localhost/
    with socket.create_connection(("127.0.0.1", port), 30) as client, client.makefile("rb") as received:
        client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"")
                       + frame(HEADERS, END_HEADERS, 1, post))
        response = read_through(DATA)
        client.sendall(frame(DATA, END_STREAM, 1, b"{}") + frame(PING, 0, 0, bytes(8)))
        return response + read_through(PING)


def every_route(binary, folder):
    tokens, secret = tokens_file(folder), file_with_secret(folder)
    node = Node(binary, folder, 1, ["--ingress-tokens-file", tokens, "--admin-tokens-file", tokens,
                                    "--secret-file", secret])
    ingress, admin, node_port = (node.ports[kind] for kind in ("ingress", "admin", "node"))
    service = Service()
    try:
        node.start()
        created = request(admin, "POST", "/deployments", registration(service), token=TOKENS["admin"])
        yield "the role admin registers", created.status == 201
        yield "the log has the user and the change", \
            in_time(lambda: log_says(node, "audit", "user=the-admin", "POST", created.json()["id"]))

        # The lists come from the server, so that a new route is walked too.
        paths = paths_of(request(admin, "GET", "/openapi", token=TOKENS["read"]))
        yield "the admin API lists its routes", {"/deployments", "/query"} <= set(paths)
        paths += ["/v3/deployments", "/v3/query", "/v3/health", "/health/../services", "/new", "/", "/ui/", "/ui/x",
                  "/uix", "/console/session", "/console/cluster", "/console/call/Counter/x/add",
                  "/console/sign-in"]
        wrong = walk(admin, paths, at_admin)
        yield f"every admin route needs its role, but not {wrong[:5]}", not wrong
        yield "the console learns what a token may do", \
            [request(admin, "GET", "/console/session", token=TOKENS[role]).json() for role in ("read", "admin")] == \
            [{"tokens": True, "can_change": role == "admin", "name": f"the-{role}",
              "roles": {right: ["*"] if role == "admin" or right in ("observe", "read") else [] for right in RIGHTS}}
             for role in ("read", "admin")]
        link = {**FIREFOX, "sec-fetch-site": "cross-site", "referer": "https://chat.example/"}
        yield "a link on another site opens the console, but reads no data", \
            request(admin, "GET", "/ui/invocations", headers=link).status == 200 and \
            request(admin, "GET", "/console/cluster", headers=link, token=TOKENS["admin"]).status == 403

        paths = paths_of(request(admin, "GET", "/services/Counter/openapi", token=TOKENS["read"]))
        yield "a service lists its routes", "/restate/call/Counter/x/add" in paths
        paths += ["/Counter/x/add", "/restate/health", "/restate/health/x", "/restate/awakeables/x/resolve",
                  "/restate/lookup", "/new/x"]
        wrong = walk(ingress, paths, at_ingress)
        yield f"every ingress route needs its role, but not {wrong[:5]}", not wrong

        yield "a refused HTTP/2 stream is not reset while its body arrives", \
            RST_STREAM not in frames_of_a_slow_post(admin)
        preflight = {"origin": "https://shop.example", "access-control-request-method": "POST"}
        yield "a browser's preflight request to the ingress needs no token", \
            request(ingress, "OPTIONS", "/Counter/k/add", headers=preflight).status == 200

        listing = request(node_port, "GET", "/new", headers=proof("GET", "/new")).text
        paths = re.findall(r"/[\w/]+", listing)
        yield "the node port lists its routes", {"/cluster/metadata/KEY", "/cluster/backup"} <= set(paths)
        paths += ["/cluster/metadata/schema", "/cluster/nodes/1/lost", "/cluster/resume", "/log/0", "/log/0/tail",
                  "/log/0/records", "/log/0/records/tail", "/log/0/seal", "/new"]
        wrong = walk(node_port, paths, at_node)
        yield f"every other route of the node port needs the secret, but not {wrong[:5]}", not wrong

        for path in ("/deployments", f"/v3/deployments/{created.json()['id']}"):
            as_reader = request(admin, "GET", path, token=TOKENS["read"])
            yield f"{path} masks a deployment's headers for the role read", \
                CREDENTIAL not in as_reader.text and '"x-quoted":"***"' in as_reader.text \
                and as_reader.json()
            yield f"{path} shows them to the role admin", \
                CREDENTIAL in request(admin, "GET", path, token=TOKENS["admin"]).text
        rows = request(admin, "POST", "/query", {"query": "select * from sys_deployment"},
                       {"accept": "application/json"}, TOKENS["read"])
        yield "SQL does not show them", service.url in rows.text and CREDENTIAL not in rows.text
        schedule = {"target": "Counter/k/add", "cron": "@yearly", "headers": {"authorization": CREDENTIAL},
                    "input": {"headers": {"a": "b"}}}
        yield "the role admin sees a schedule's headers", \
            CREDENTIAL in request(admin, "PUT", "/schedules/yearly", schedule, token=TOKENS["admin"]).text
        for path in ("/schedules/yearly", "/v3/schedules/yearly?next=1"):
            shown = request(admin, "GET", path, token=TOKENS["read"]).json()
            yield f"{path} masks them for the role read, and leaves the input alone", \
                shown["headers"]["authorization"] == "***" and shown["input"] == schedule["input"]

        request(ingress, "POST", "/Counter/k/add", headers={"x-mark": "stored"}, token=TOKENS["invoke"])
        stored = b"".join(file.read_bytes() for file in pathlib.Path(node.folder, "wal").rglob("*.segment"))
        yield "a request's headers are stored without its token", \
            b"x-mark" in stored and TOKENS["invoke"].encode() not in stored
        yield "no token is logged", not any(log_says(node, token) for token in TOKENS.values())

        tokens_file(folder, ["invoke", "admin"])
        node.process.send_signal(signal.SIGHUP)
        yield "a token that is removed from the file stops working", \
            in_time(lambda: request(admin, "GET", "/services", token=TOKENS["read"]).status == 401)
        pathlib.Path(tokens).write_text("broken")
        yield "a broken file is reported, and the old tokens stay", \
            in_time(lambda: log_says(node, "access.reload.failed", "line 1")) \
            and request(admin, "GET", "/services", token=TOKENS["admin"]).status == 200
        code, _, err = perdure(binary, "config", "check", "--admin-tokens-file", tokens)
        yield "config check refuses it", code == 64 and "--admin-tokens-file" in err
    finally:
        node.kill()
        service.close()


def readable_refusals(binary, folder):
    node = Node(binary, folder, 1, ["--ingress-tokens-file", tokens_file(folder), "--request-bytes-max", "1MiB",
                                    "--log-format", "json", "--log-level", "warn"])
    ingress, admin = node.ports["ingress"], node.ports["admin"]
    service = Service()
    try:
        node.start()
        request(admin, "POST", "/deployments", registration(service))
        for status, token, length in ((401, None, 0), (403, TOKENS["read"], 0), (413, TOKENS["invoke"], 2 << 20)):
            headers = {"origin": "https://shop.example", "content-length": str(length)}
            response = request(ingress, "POST", "/Counter/k/add", headers=headers, token=token)
            yield f"a page can read the ingress's {status}", \
                (response.status, response.headers["access-control-allow-origin"]) == (status, headers["origin"])
        for port in (ingress, admin):
            with socket.create_connection(("127.0.0.1", port), 30) as client:
                client.sendall(b"DELETE /caf\xe9 HTTP/1.1\r\nhost: localhost\r\n\r\n")
                client.recv(1)
        properties = {"bootstrap.servers": "127.0.0.1:1", "sasl.password": CREDENTIAL}
        request(admin, "POST", "/kafka-clusters", {"name": "k", "properties": properties})
        node.stop()
        events = [json.loads(line) for line in pathlib.Path(node.log_path).read_text("utf-8").splitlines()]
        yield "a Latin-1 path leaves the log valid, and the audit log ignores the level", \
            [event["event"] for event in events if "/caf\ufffd" in event.values()] == ["access.denied", "audit"]
        code, _, err = perdure(binary, "export", "--from", node.folder, "--to", f"{folder}/export")
        yield f"an export names its secrets, but says {err}", \
            code == 0 and "Kafka passwords" in err and "headers and URIs of deployments" in err
    finally:
        node.kill()
        service.close()


def joins_port(port):
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        return not fails(lambda: (other.bind(("127.0.0.1", port)), other.listen()))


def files_open_to(folder, bits):
    return [path for path in [pathlib.Path(folder), *pathlib.Path(folder).rglob("*")]
            if path.stat().st_mode & bits]


def without_new_settings(binary, folder):
    secret, bucket, recovered = file_with_secret(folder), f"{folder}/bucket", f"{folder}/recovered"
    node = Node(binary, folder, 1, ["--secret-file", secret, "--snapshot-destination", bucket])
    node.shards = 2
    admin, node_port = node.ports["admin"], node.ports["node"]
    service = Service()
    try:
        node.start()
        request(admin, "POST", "/deployments", registration(service))
        request(node.ports["ingress"], "POST", "/Counter/k/add")
        for path in ("/cluster/metadata/schema", "/log/0/records"):
            yield f"{path} needs the secret", request(node_port, "GET", path).status == 403
            yield f"{path} is served with it", \
                request(node_port, "GET", path, headers=proof("GET", path)).status == 200
        for kind, port in node.ports.items():
            yield f"no other process can join the {kind} port", not joins_port(port)
        backup = ("backup", "create", "--node", f"127.0.0.1:{node_port}")
        yield "a backup needs the secret", perdure(binary, *backup)[0] == 1
        yield "a backup is made with it", perdure(binary, *backup, "--secret-file", secret)[0] == 0
        node.stop()
        perdure(binary, "cluster", "recover", "--from", node.folder, "--data-dir", recovered)
        for written in (node.folder, bucket, recovered):
            yield f"only the owner has access to {written}", \
                len(files_open_to(written, 0o700)) > 3 and not files_open_to(written, 0o077)
        for path in files_open_to(node.folder, 0o700):
            path.chmod(0o755 if path.is_dir() else 0o644)
        node.arguments = []
        node.start()
        node.stop()
        yield "the files of an earlier release are closed to other users", \
            not files_open_to(node.folder, 0o007)

        node.start()
        page = {"origin": "http://example.com", "content-type": "text/plain"}
        yield "a page cannot drain a node", \
            request(node_port, "POST", "/cluster/nodes/1/draining", headers=page).status == 403
        yield "a page cannot remove a node", \
            request(node_port, "POST", "/cluster/nodes/1/lost", headers=page).status == 403
        for port, path in ((admin, "/deployments"), (node_port, "/cluster/metadata/schema")):
            for headers in (page, {"host": f"example.com:{port}"}, {"host": "perdure", **FIREFOX}):
                yield f"{path} is refused with {headers}", \
                    request(port, "GET", path, headers=headers).status == 403
            for headers in (FIREFOX, {"host": f"perdure:{port}"},
                            {"host": "example.com", "x-forwarded-for": "10.0.0.1"}):
                yield f"{path} is served with {headers}", \
                    request(port, "GET", path, headers=headers).status == 200
        yield "the ingress stays open to pages", request(
            node.ports["ingress"], "POST", "/Counter/k/add", headers={"origin": page["origin"]}).text == "2"
    finally:
        node.kill()
        service.close()


def server_certificate(authority, name):
    """Replaces server.pem and server.key."""
    authority.new_key("-x509", "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", f"/CN={name}",
                      "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:false",
                      "-keyout", "server.key", "-out", "server.pem")


def tls_options(authority, port):
    return [f"--{port}-tls-cert", f"{authority.folder}/server.pem",
            f"--{port}-tls-key", f"{authority.folder}/server.key"]


def client_context(trusted, issuer=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{trusted.folder}/ca.pem")
    if issuer:
        issuer.issue("alice")
        context.load_cert_chain(f"{issuer.folder}/alice.pem", f"{issuer.folder}/alice.key")
    return context


def handshake(port, context):
    """Returns the server's name and the protocol."""
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30),
                             server_hostname="127.0.0.1") as stream:
        return stream.getpeercert()["subject"][0][0][1], stream.selected_alpn_protocol()


def with_tls(binary, folder):
    ours, theirs = Authority(folder, "ours"), Authority(folder, "theirs")
    server_certificate(ours, "first")
    node = Node(binary, folder, 1, [*tls_options(ours, "ingress"), *tls_options(ours, "admin"),
                                    "--admin-tls-client-ca", f"{ours.folder}/ca.pem"])
    node.shards = 2
    ingress, admin = node.ports["ingress"], node.ports["admin"]
    anonymous, alice = client_context(ours), client_context(ours, ours)
    service = Service()
    try:
        node.start()
        with socket.create_connection(("127.0.0.1", admin)) as stalled:
            stalled.sendall(b"\x16\x03")
            yield "a client with a certificate registers while another stalls", \
                request(admin, "POST", "/deployments", registration(service), tls=alice).status == 201
        yield "the log names its certificate", in_time(lambda: log_says(node, "audit", "CN=alice"))
        for name, context in (("no", anonymous), ("another CA's", client_context(ours, theirs))):
            yield f"a client with {name} certificate is refused", \
                fails(lambda context=context: request(admin, "GET", "/health", tls=context))
        yield "/version gives an https URL", \
            request(admin, "GET", "/version", tls=alice).json()["ingress_endpoint"].startswith("https:")
        yield "a request without TLS is told why it fails", \
            "https://" in request(ingress, "GET", "/restate/health").text

        kept = connect(ingress, anonymous)
        yield "the ingress needs no client certificate", send(kept, "POST", "/Counter/k/add").text == "1"
        older = client_context(ours)
        older.maximum_version = ssl.TLSVersion.TLSv1_2
        older.set_alpn_protocols(["http/1.1", "h2"])
        yield "TLS 1.2 works and offers HTTP/2", handshake(ingress, older) == ("first", "h2")
        server_certificate(ours, "second")
        yield "every shard uses a new certificate without a restart", \
            in_time(lambda: all(handshake(ingress, anonymous)[0] == "second" for _ in range(4)))
        yield "open connections go on", send(kept, "POST", "/Counter/k/add").text == "2"
        kept.close()
        with socket.create_connection(("127.0.0.1", ingress)) as stalled:
            stalled.sendall(b"\x16\x03")
            request(ingress, "GET", "/restate/health", tls=anonymous)
            yield "the server stops in the middle of a handshake", node.stop() == 0
        code, _, err = perdure(binary, "config", "check", *tls_options(ours, "admin")[:2])
        yield "a certificate without its key is refused", code == 64 and "--admin-tls-key" in err
    finally:
        node.kill()
        service.close()


def with_unix_sockets(binary, folder):
    ingress, admin = f"{folder}/ingress.sock", f"{folder}/admin.sock"
    node = Node(binary, folder, 1, ["--ingress", f"unix:{ingress}", "--admin", admin,
                                    "--allowed-origins", "HTTPS://Ops.Example:443/",
                                    "--allowed-hosts", "ops.example"])
    node.shards, node.ports = 2, {"node": node.ports["node"]}
    second = Node(binary, folder, 2, node.arguments)
    second.ports = {"node": second.ports["node"]}
    service = Service()
    try:
        node.start()
        request(admin, "POST", "/deployments", registration(service))
        yield "the log names the local user", in_time(lambda: log_says(node, "audit", f"uid={os.getuid()}"))
        yield "a socket is for its owner and group", stat.S_IMODE(os.stat(admin).st_mode) == 0o660
        second.launch()
        yield "a second server does not take the path", second.process.wait(30) == 69
        node.kill()
        node.start()
        yield "the sockets work again after kill -9", \
            [request(ingress, "POST", "/Counter/k/add").text for _ in range(3)] == ["1", "2", "3"]

        page = {"origin": "https://ops.example", "host": "ops.example", **FIREFOX}
        for method, status in (("OPTIONS", 204), ("GET", 200)):
            response = request(admin, method, "/services", headers=page)
            yield f"an allowed origin gets CORS headers for {method}", \
                (response.status, response.headers["access-control-allow-origin"]) == (status, page["origin"])
        yield "a host that is not listed is refused", \
            request(admin, "GET", "/services", headers={"host": "perdure"}).status == 403
        yield "a stop removes the sockets", node.stop() == 0 and not list(pathlib.Path(folder).glob("*.sock"))

        _, out, _ = perdure(binary, "config", "check", "--ingress", ":1", "--admin", "[::]:2",
                            "--node", "10.0.0.1:3", "--ingress-tokens-file", tokens_file(folder))
        for warning in ("UNPROTECTED PORT: the admin", "UNPROTECTED PORT: the node", "unencrypted"):
            yield f"an exposed port gives the warning '{warning}'", warning in out
    finally:
        node.kill()
        second.kill()
        service.close()


if __name__ == "__main__":
    sys.exit(run(every_route, readable_refusals, without_new_settings, with_tls, with_unix_sockets))
