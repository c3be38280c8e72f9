"""Serves an ASGI application on a thread of the test's process, so that the test shares its fakes."""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import importlib
import socket
import threading
from collections.abc import Iterator


@contextlib.contextmanager
def serving(app: object) -> Iterator[str]:
    """Yield the application's URL."""
    try:
        hypercorn = importlib.import_module("hypercorn")
        serve = importlib.import_module("hypercorn.asyncio").serve
    except ImportError as error:
        raise ImportError("app= needs an HTTP/2 server: pip install hypercorn, or use run=") from error
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    config = hypercorn.Config.from_mapping(bind=[f"fd://{listener.detach()}"], loglevel="ERROR", graceful_timeout=0,
                                           keep_alive_max_requests=2**31)
    stop: concurrent.futures.Future[None] = concurrent.futures.Future()
    server = serve(app, config, shutdown_trigger=lambda: asyncio.wrap_future(stop))
    thread = threading.Thread(target=asyncio.run, args=(server,), daemon=True)
    thread.start()
    try:
        yield url
    finally:
        stop.set_result(None)
        thread.join(timeout=5)  # A handler may hang.
