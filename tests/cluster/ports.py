"""Gives each test process ports of its own, so that tests with real servers can run side by side.

A process claims a block of ports by binding the block's first one for as long as it lives. The others stay free
for its servers, also while one of them restarts. tests/e2e/ports.ts does the same, with the same blocks.
"""
import random
import socket
import threading
from collections.abc import Iterator

# The kernel takes the ports of outgoing connections, and those for port 0, from 32,768 upwards.
FIRST, END, BLOCK = 10_000, 32_768, 32


def _bound(port: int) -> socket.socket | None:
    holder = socket.socket()
    try:
        holder.bind(("127.0.0.1", port))
    except OSError:
        holder.close()
        return None
    return holder


def _own_ports() -> Iterator[int]:
    claims = []
    blocks = range(FIRST, END - BLOCK + 1, BLOCK)
    for first in random.SystemRandom().sample(blocks, len(blocks)):
        if (claim := _bound(first)) is None:
            continue
        claims.append(claim)
        for port in range(first + 1, first + BLOCK):
            if (probe := _bound(port)) is not None:  # Some other program may have it.
                probe.close()
                yield port
    raise RuntimeError(f"all ports from {FIRST} to {END} are taken")


_PORTS = _own_ports()
_LOCK = threading.Lock()


def free_port() -> int:
    """Return a port that nothing listens on, and that no other test will get while this process lives."""
    with _LOCK:
        return next(_PORTS)
