"""The cases of the growth benchmark that measure one burst under a small --memory."""
import http.server
import json
import os
import signal
import struct
import sys
import threading
import time
from collections.abc import Iterator

from growth_dimensions import change
from machine import peak_mb
from servers import load, running

STEPS = 150
STEP_BYTES = 1 << 20
STEPS_OF_AN_ATTEMPT = 10
LAG_BYTES = 200_000_000
# Message types of the service protocol.
SUSPENSION, END, PROPOSE_RUN, OUTPUT, RUN, RUN_COMPLETION = 0x0001, 0x0003, 0x0005, 0x0401, 0x0411, 0x8011


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def field(number: int, value: int | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def frame(kind: int, body: bytes) -> bytes:
    return struct.pack(">HHI", kind, 0, len(body)) + body


class LongJournal(http.server.BaseHTTPRequestHandler):
    """A handler that stores some large steps and suspends, until its journal has them all."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        manifest = {"protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 6,
                    "services": [{"name": "Long", "ty": "SERVICE", "handlers": [{"name": "run"}]}]}
        self.respond("application/vnd.restate.endpointmanifest.v3+json", [json.dumps(manifest).encode()])

    def do_POST(self) -> None:
        done = self.replayed_steps()
        self.respond(self.headers["content-type"], list(self.next_frames(done)))

    def replayed_steps(self) -> int:
        body = bytearray(self.rfile.read(int(self.headers.get("content-length", 0))))
        while "content-length" not in self.headers:
            size = int(self.rfile.readline(), 16)
            body += self.rfile.read(size + 2)[:-2]
            if size == 0:
                break
        at = steps = 0
        while at < len(body):
            kind, _, size = struct.unpack_from(">HHI", body, at)
            steps += kind == RUN_COMPLETION and size > STEP_BYTES
            at += 8 + size
        return steps

    @staticmethod
    def next_frames(done: int) -> Iterator[bytes]:
        if done == STEPS:
            yield frame(OUTPUT, field(14, field(1, str(done).encode()))) + frame(END, b"")
            return
        for step in range(done + 1, done + STEPS_OF_AN_ATTEMPT + 1):
            yield frame(RUN, field(11, step)) + frame(PROPOSE_RUN, field(1, step) + field(14, os.urandom(STEP_BYTES)))
        yield frame(SUSPENSION, field(1, done + STEPS_OF_AN_ATTEMPT))

    def respond(self, content_type: str, pieces: list[bytes]) -> None:
        self.send_response(200)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(sum(map(len, pieces))))
        self.end_headers()
        self.wfile.writelines(pieces)

    def log_message(self, *_: object) -> None:
        pass


def long_journal() -> str:
    handler = http.server.ThreadingHTTPServer(("127.0.0.1", 0), LongJournal)
    threading.Thread(target=handler.serve_forever, daemon=True).start()
    with running("perdure", env={"PERDURE_MEMORY": "256MiB"}) as (server,):
        change(server, "POST", "/deployments", {"uri": f"http://127.0.0.1:{handler.server_port}", "use_http_11": True})
        response = server.ask("ingress", "POST", "/Long/run")
        if response != (200, str(STEPS).encode()):
            sys.exit(f"the long invocation returned {response}")
        return f"A journal of {STEPS} steps of 1 MiB, under --memory 256MiB: {peak_mb(server.process.pid):.0f} MiB"


def lagging_follower() -> str:
    peaks = []
    for size, in_flight in ((1_000_000, 2), (64_000, 16)):
        with running("perdure", 3, env={"PERDURE_MEMORY": "128MiB"}) as (first, _, follower):
            time.sleep(3)  # until it has its replicas
            follower.process.send_signal(signal.SIGSTOP)
            time.sleep(1.5)
            count = LAG_BYTES // size
            done = load(first.address("ingress"), "echo", in_flight, requests=count, seconds=120, warmup=0,
                        payload=size, payload_kind="random", retry=True)
            if done["ok_total"] != count:
                sys.exit(f"only {done['ok_total']} of {count} calls succeeded")
            follower.process.send_signal(signal.SIGCONT)
            time.sleep(6)
            peaks.append(f"{peak_mb(follower.process.pid):.0f} MiB with calls of {size // 1000} kB")
    return f"A follower that was frozen during {LAG_BYTES // 10**6} MB of calls, under --memory 128MiB: " + \
        ", ".join(peaks)


MEMORY_CASES = {"journal": long_journal, "lag": lagging_follower}
