"""A mock on loopback for the token endpoints and metadata services of the clouds."""
import base64
import contextlib
import http.server
import json
import threading
from collections.abc import Callable, Iterator, Mapping

Answer = Callable[[str, Mapping[str, str], str], tuple[int, object]]


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def jwt(claims: Mapping[str, object], sign: Callable[[bytes], bytes] = lambda _: b"unchecked") -> str:
    content = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "test"}, claims))
    return f"{content}.{base64url(sign(content.encode()))}"


@contextlib.contextmanager
def issuer(answer: Answer) -> Iterator[str]:
    """Yield the URL of a server. `answer(target, headers, body)` returns a status and a value for JSON."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
            status, value = answer(self.path, {name.lower(): text for name, text in self.headers.items()}, body)
            reply = json.dumps(value).encode()
            self.send_response(status)
            self.send_header("content-length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply)

        def do_POST(self) -> None:
            self.do_GET()

        def log_message(self, *_: object) -> None:
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
