"""Overloads a real server that has little memory. It must answer 429, stay within it, and recover.

    overload.py BINARY       last line: "N passed, N failed"
"""
import asyncio
import collections
import contextlib
import json
import os
import pathlib
import re
import resource
import sys

from claims import run
from load import register
from operator_verbs import perdure
from processes import Node, log_says
from service import END, INPUT, OUTPUT, field, fields, frame, frames

MIB = 1 << 20
NOISE = os.urandom(32 * MIB)
MANIFEST = {
    "protocolMode": "REQUEST_RESPONSE", "minProtocolVersion": 5, "maxProtocolVersion": 6,
    "services": [{"name": "Load", "ty": "SERVICE",
                  "handlers": [{"name": name} for name in ("echo", "held", "inflate")]}],
}


async def read_message(reader):
    """The first line and the body of an HTTP/1.1 request or response."""
    head = (await reader.readuntil(b"\r\n\r\n")).decode()
    if "chunked" not in head:
        length = re.search(r"content-length: (\d+)", head)
        return head.split("\r\n")[0], await reader.readexactly(int(length[1]) if length else 0)
    pieces = []
    while size := int(await reader.readline(), 16):
        pieces.append((await reader.readexactly(size + 2))[:-2])
    await reader.readline()
    return head.split("\r\n")[0], b"".join(pieces)


class Handlers:
    """`echo` returns its input, `held` waits until `released` is set, and `inflate` returns as many bytes as asked."""

    def __init__(self):
        self.released = asyncio.Event()
        self.held_answers = 0

    async def serve(self, reader, writer):
        # RuntimeError: the event loop has ended while the server still held the connection.
        ends = (OSError, EOFError, ValueError, RuntimeError, asyncio.CancelledError)
        with contextlib.suppress(*ends), contextlib.closing(writer):
            while True:
                line, body = await read_message(reader)
                kind, answer = await self.answer(line.split()[1].rsplit("/", 1)[-1], body)
                writer.write(f"HTTP/1.1 200 OK\r\ncontent-type: application/vnd.restate.{kind}\r\n"
                             f"content-length: {len(answer)}\r\n\r\n".encode() + answer)
                await writer.drain()

    async def answer(self, handler, body):
        if handler == "discover":
            return "endpointmanifest.v1+json", json.dumps(MANIFEST).encode()
        journal = dict(frames(body))
        value = dict(fields(dict(fields(journal[INPUT]))[14])).get(1, b"")
        if handler == "held":
            await self.released.wait()
            self.held_answers += 1
            value = b"1"
        if handler == "inflate":
            value = NOISE[:int(value)]
        output = b"" if OUTPUT in journal else frame(OUTPUT, field(14, field(1, value)))
        return "invocation.v6", output + frame(END)


class Clients:
    """Counts the statuses of responses; 0 stands for a connection that the server closed."""

    def __init__(self, node):
        self.port = node.ports["ingress"]
        self.statuses = collections.Counter()

    async def one(self, path, body, requests=1):
        """Sends requests over one connection until one is refused. Returns the last response's body."""
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
            with contextlib.closing(writer):
                for _ in range(requests):
                    writer.write(f"POST /Load/{path} HTTP/1.1\r\nhost: a\r\ncontent-type: application/json\r\n"
                                 f"content-length: {len(body)}\r\n\r\n".encode() + body)
                    line, answer = await read_message(reader)
                    status = int(line.split()[1])
                    self.statuses[status] += 1
                    if status >= 300:
                        break
                return answer
        except (OSError, EOFError):
            self.statuses[0] += 1
            return None

    async def many(self, connections, path, body, requests=1):
        await asyncio.gather(*(self.one(path, body, requests) for _ in range(connections)))

    def were_shed(self):
        return self.statuses[429] > 0 and self.statuses[200] + self.statuses[202] > 0 \
            and set(self.statuses) <= {0, 200, 202, 429}


def reset_peak(pid):
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_bytes(pid):
    return status_bytes(pid, "VmHWM")


def status_bytes(pid, name):
    return int(re.search(rf"{name}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) << 10


async def echoes_again(node, body, handlers):
    """A refusal does not count while the server still works off a backlog."""
    refusals = 0
    while refusals < 200:
        answers = handlers.held_answers
        if await Clients(node).one("echo", body) == body:
            return True
        await asyncio.sleep(0.1)
        refusals += handlers.held_answers == answers
    return False


async def settles_below(node, resident_bytes):
    """A server that stays short of memory serves one request at a time."""
    for _ in range(300):
        clients = Clients(node)
        await clients.many(32, "echo", b"1", requests=5)
        if clients.statuses == {200: 160} and status_bytes(node.process.pid, "VmRSS") < resident_bytes:
            return True
        await asyncio.sleep(0.1)
    return False


async def overload(node, memory, scale, note, idle_share=0.8):
    """Runs each kind of overload, `scale` times as long as the shortest that fills `memory` bytes."""
    handlers = Handlers()
    endpoint = await asyncio.start_server(handlers.serve, "127.0.0.1", 0, backlog=4096)
    await asyncio.to_thread(register, node, f"http://127.0.0.1:{endpoint.sockets[0].getsockname()[1]}/")
    shown = json.loads(perdure(node.binary, "config", "show", "--json", "--memory", str(memory),
                               "--shards", str(node.shards))[1])
    largest = NOISE[:int(shown["request-bytes-max"]["value"].removesuffix("MiB")) * MIB - 1024]
    multiple = memory // (128 * MIB)

    async def check(what, clients, holds):
        recovered = await echoes_again(node, largest, handlers)
        peak = peak_bytes(node.process.pid)
        note(f"{what}: statuses {dict(clients.statuses)}, peak {peak // MIB} MiB, "
             f"the largest request works afterwards: {recovered}", holds and recovered and peak <= memory)
        reset_peak(node.process.pid)

    clients = Clients(node)
    for _ in range(scale):
        await clients.many(150, "echo", largest)
    await check("many large bodies are shed", clients, clients.were_shed())

    clients = Clients(node)
    await clients.many(60 * scale, "inflate", str(len(largest)).encode())
    await check("small requests with large results", clients, set(clients.statuses) <= {200, 429})

    clients = Clients(node)
    waiting = asyncio.create_task(clients.many(1000 * multiple, "held", NOISE[:20_000]))
    while not clients.statuses[429] and not waiting.done():
        await asyncio.sleep(0.05)
    await asyncio.sleep(0.5 * scale)
    handlers.released.set()
    await waiting
    await check("many connections to a slow handler are shed", clients, clients.were_shed())

    clients = Clients(node)
    handlers.released.clear()
    await clients.many(64, "held/send", NOISE[:2000], requests=300 * multiple)
    handlers.released.set()
    await check("a backlog of sends waits on disk", clients, set(clients.statuses) <= {202, 429})
    has_settled = await settles_below(node, memory * idle_share)
    note(f"it serves concurrent calls again, below {idle_share:.0%} of its memory: "
         f"{status_bytes(node.process.pid, 'VmRSS') // MIB} MiB", has_settled)
    await asyncio.to_thread(node.kill)
    await asyncio.sleep(0.1)  # The handlers see their connections end.


def start(binary, folder, arguments):
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    node = Node(binary, folder, 1, arguments)
    node.shards, node.partitions = 2, 24
    node.start()
    return node


def within_the_minimum(binary, folder):
    node = start(binary, folder, ["--memory", "128MiB"])
    claims = []
    try:
        asyncio.run(asyncio.wait_for(overload(node, 128 * MIB, 1, lambda *claim: claims.append(claim)), 240))
    finally:
        node.kill()
    yield from claims
    yield "the division is logged", log_says(node, "memory.divided", "128MiB", "block_cache")


if __name__ == "__main__":
    sys.exit(run(within_the_minimum))
