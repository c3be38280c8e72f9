"""Records what Restate answers to an export of the busy bank, and serves such responses."""
import contextlib
import gzip
import http.server
import json
import pathlib
import threading

from bank import insist, request

RECORDING = pathlib.Path(__file__).resolve().parent / "restate_responses.json.gz"


@contextlib.contextmanager
def serving(respond, content_type="application/json"):
    """Yields the flags of an export from a server whose responses are `respond(path or query)`: (status, text)."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("content-length", 0)))
            status, text = respond(json.loads(body)["query"] if body else self.path)
            self.send_response(status)
            self.send_header("content-type", content_type)
            self.end_headers()
            self.wfile.write(text.encode())

        def do_POST(self):
            self.do_GET()

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        yield "--from", url, "--ingress", url
        server.shutdown()


def record(site, restate):
    """First adds what cannot be carried over."""
    insist(restate, "admin", "POST", "/kafka-clusters",
           {"name": "events", "properties": {"bootstrap.servers": "127.0.0.1:1", "sasl.password": "secret"}})
    insist(restate, "admin", "POST", "/subscriptions", {"source": "kafka://events/t", "sink": "service://Account/book"})
    insist(restate, "admin", "POST", "/services/Account/state", {"object_key": "frozen", "new_state": {}})
    responses = {}

    def respond(asked):
        port = "ingress" if asked.startswith("/restate/") else "admin"
        how = ("GET", asked) if asked.startswith("/") else ("POST", "/query", {"query": asked})
        return responses.setdefault(asked, request(restate, port, *how))

    with serving(respond) as flags:
        site.perdure("export", *flags, "--dry-run")
    text = json.dumps(responses).replace(str(RECORDING.parents[2]), "")  # in stack traces
    RECORDING.write_bytes(gzip.compress(text.encode(), mtime=0))


def recorded():
    return json.loads(gzip.decompress(RECORDING.read_bytes()))
