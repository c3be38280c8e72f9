"""The interface of the test harness in Restate's SDK, on a throw-away Perdure server without a container."""
import contextlib
import dataclasses
import importlib
from collections.abc import AsyncIterator, Iterator
from typing import Any

from ._asgi import serving
from ._cluster import in_thread
from ._server import Server


@dataclasses.dataclass(frozen=True)
class HarnessEnvironment:
    ingress_url: str
    admin_api_url: str
    client: Any  # the SDK's RestateClient


@dataclasses.dataclass
class TestConfiguration:
    __test__ = False  # pytest would collect it from a module that imports it

    restate_image: str = ""
    stream_logs: bool = False
    always_replay: bool = False
    disable_retries: bool = False


def _client_of(url: str) -> Any:
    """Return a client of the HTTP library that the SDK uses."""
    sdk_client = vars(importlib.import_module("restate.client"))
    return (sdk_client.get("httpx2") or sdk_client["httpx"]).Client(base_url=url)


class StartedContainer:
    """What a suite uses of the SDK's RestateContainer."""

    def __init__(self, server: Server) -> None:
        self._server = server

    def ingress_url(self) -> str:
        return self._server.ingress_url

    def admin_url(self) -> str:
        return self._server.admin_url

    def get_ingress_client(self) -> Any:
        return _client_of(self.ingress_url())

    def get_admin_client(self) -> Any:
        return _client_of(self.admin_url())

    def get_wrapped_container(self) -> Server:
        """Return the server, which has restart() and stop() as Docker's container does."""
        return self._server


@contextlib.contextmanager
def _server_with(app: object, config: TestConfiguration) -> Iterator[Server]:
    args = ["--inactivity-timeout", "0ms" if config.always_replay else "10m"]
    if config.disable_retries:
        args += ["--retry-max-attempts", "1", "--retry-on-max-attempts", "kill"]
    with serving(app) as url, Server(*args) as server:
        try:
            server.register(url)
            yield server
        finally:
            if config.stream_logs:
                print(server.log(), end="", flush=True)


class RestateTestHarness:
    """A server in which `app` is registered, between start() and stop(), or in a `with` block.

    `always_replay` suspends each handler at each wait. `disable_retries` kills an invocation at its first error, unless
    it has a retry policy. `follow_logs` prints the server's log when it stops. No image is pulled for `restate_image`.
    As in the SDK, a TestConfiguration may take the place of these four.
    """

    def __init__(self, app: object, follow_logs: bool | TestConfiguration | None = False, restate_image: str = "",
                 always_replay: bool = False, disable_retries: bool = False, *,
                 config: TestConfiguration | None = None) -> None:
        if follow_logs is None or isinstance(follow_logs, int):
            self.config = config or TestConfiguration(restate_image, bool(follow_logs), always_replay, disable_retries)
        else:
            self.config = follow_logs
        self._app = app
        self._stack = contextlib.ExitStack()
        self._server: Server | None = None

    @property
    def server(self) -> Server:
        if self._server is None:
            raise RuntimeError("the harness is not running; call start()")
        return self._server

    @property
    def restate(self) -> StartedContainer:
        return StartedContainer(self.server)

    def start(self) -> None:
        self._server = self._stack.enter_context(_server_with(self._app, self.config))

    def stop(self) -> None:
        self._server = None
        self._stack.close()

    def ingress_client(self) -> Any:
        return self.restate.get_ingress_client()

    def __enter__(self) -> RestateTestHarness:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def test_harness(app: object, follow_logs: bool = False, restate_image: str = "", always_replay: bool = False,
                 disable_retries: bool = False) -> RestateTestHarness:
    return RestateTestHarness(app, follow_logs, restate_image, always_replay, disable_retries)


vars(test_harness)["__test__"] = False  # pytest would collect it from a module that imports it


@contextlib.asynccontextmanager
async def create_test_harness(app: object, follow_logs: bool = False, restate_image: str = "",
                              always_replay: bool = False, disable_retries: bool = False,
                              journal_value_codec: object = None) -> AsyncIterator[HarnessEnvironment]:
    """Start a RestateTestHarness, with a client that uses `journal_value_codec`."""
    harness = RestateTestHarness(app, follow_logs, restate_image, always_replay, disable_retries)
    codec = {} if journal_value_codec is None else {"journal_value_codec": journal_value_codec}
    await in_thread(harness.start)
    try:
        server = harness.server
        async with importlib.import_module("restate").create_client(server.ingress_url, **codec) as client:
            yield HarnessEnvironment(server.ingress_url, server.admin_url, client)
    finally:
        await in_thread(harness.stop)
