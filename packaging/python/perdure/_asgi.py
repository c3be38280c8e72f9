"""Serves an ASGI application in the test's process, so that the test shares its fakes."""
import asyncio
import concurrent.futures
import contextlib
import functools
import importlib
import socket
import threading
from collections.abc import AsyncIterator, Iterator

_STOP_SECONDS = 5  # A handler may hang.


def _start(app: object, loop: asyncio.AbstractEventLoop,
           stop: concurrent.futures.Future[None]) -> tuple[str, concurrent.futures.Future[None]]:
    """Return the application's URL, and a future that ends with the server."""
    try:
        hypercorn = importlib.import_module("hypercorn")
        serve = importlib.import_module("hypercorn.asyncio").serve
    except ImportError as error:
        raise ImportError("app= needs an HTTP/2 server: pip install hypercorn, or use run=") from error
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    config = hypercorn.Config.from_mapping(bind=[f"fd://{listener.detach()}"], loglevel="ERROR", graceful_timeout=0,
                                           keep_alive_max_requests=2**31, h2_max_concurrent_streams=2**31 - 1)
    server = serve(app, config, mode="asgi", shutdown_trigger=lambda: asyncio.wrap_future(stop))
    return url, asyncio.run_coroutine_threadsafe(server, loop)


@functools.cache
def _background_loop() -> asyncio.AbstractEventLoop:
    """All tests share it, because a service may keep what belongs to a loop, such as a pool of connections."""
    loop = asyncio.new_event_loop()
    loop.set_default_executor(concurrent.futures.ThreadPoolExecutor(1024))  # A closure that hangs keeps its thread.
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return loop


@contextlib.contextmanager
def serving(app: object) -> Iterator[str]:
    """Serve on another thread, and yield the URL."""
    stop: concurrent.futures.Future[None] = concurrent.futures.Future()
    url, server = _start(app, _background_loop(), stop)
    try:
        yield url
    finally:
        if stop.set_running_or_notify_cancel():
            stop.set_result(None)
        concurrent.futures.wait([server], _STOP_SECONDS)


@contextlib.asynccontextmanager
async def serving_on_this_loop(app: object) -> AsyncIterator[str]:
    stop: concurrent.futures.Future[None] = concurrent.futures.Future()
    url, server = _start(app, asyncio.get_running_loop(), stop)
    try:
        yield url
    finally:
        if stop.set_running_or_notify_cancel():
            stop.set_result(None)
        await asyncio.wait([asyncio.wrap_future(server)], timeout=_STOP_SECONDS)
