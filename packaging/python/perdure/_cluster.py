"""What a test can do with a simulated cluster."""
import asyncio
import concurrent.futures
import contextlib
import dataclasses
import datetime
import http.client
import json
import math
import urllib.parse
from collections.abc import Callable, Mapping
from typing import Any

from ._server import ServerError


@dataclasses.dataclass(frozen=True)
class Simulation:
    """An empty simulated cluster in which the service is registered. `seed` is 0 in the run without faults."""

    seed: int
    ingress_url: str
    admin_url: str
    service_ingress_url: str  # for calls from the service's closures, which do not wait for working handlers

    def now(self) -> datetime.datetime:
        """Return the time on the service's clock, in UTC. The test's own clock is the real one."""
        milliseconds = int(self._request("GET", "/simulation/time", ""))
        return datetime.datetime.fromtimestamp(milliseconds / 1000, datetime.UTC)

    def advance(self, duration: datetime.timedelta | str) -> None:
        """Let time pass, such as "3d", and wait for all that becomes due."""
        if isinstance(duration, datetime.timedelta):
            duration = f"{math.ceil(duration / datetime.timedelta(milliseconds=1))}ms"
        self._request("POST", "/simulation/advance", str(duration))

    def cancel(self, invocation_id: str) -> None:
        self._request("PATCH", f"/invocations/{urllib.parse.quote(invocation_id, safe='')}/cancel", "")

    def state(self, service: str, key: str) -> dict[str, Any]:
        """Return the state of an object or workflow. A value that is not JSON is `bytes`."""
        service, key = service.replace("'", "''"), key.replace("'", "''")
        query = (f"SELECT key, value FROM state WHERE service_name = '{service}' AND service_key = '{key}' "
                 "AND scope IS NULL")
        rows = json.loads(self._request("POST", "/query", json.dumps({"query": query})))["rows"]
        return {row["key"]: _decoded(bytes.fromhex(row["value"])) for row in rows}

    def set_state(self, service: str, key: str, state: Mapping[str, object]) -> None:
        """Replace that state. `bytes` are stored as they are, and other values as JSON."""
        entries = {name: list(value if isinstance(value, bytes) else json.dumps(value).encode())
                   for name, value in state.items()}
        self._request("POST", f"/services/{urllib.parse.quote(service, safe='')}/state",
                      json.dumps({"object_key": key, "new_state": entries}))

    def _request(self, method: str, path: str, body: str) -> str:
        with contextlib.closing(http.client.HTTPConnection(self.admin_url.removeprefix("http://"))) as connection:
            connection.request(method, path, body.encode(),
                               {"content-type": "application/json", "accept": "application/json"})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise ServerError(f"{method} {path}: status {response.status}: {text}")
        return text


def _decoded(value: bytes) -> object:
    try:
        return json.loads(value)
    except ValueError:
        return value


async def in_thread[Result](action: Callable[..., Result], *args: object) -> Result:
    """Unlike asyncio.to_thread(), it does not wait for a free thread, which closures that hang may never give up."""
    executor = concurrent.futures.ThreadPoolExecutor(1)
    try:
        return await asyncio.wrap_future(executor.submit(action, *args))
    finally:
        executor.shutdown(wait=False)


class AsyncSimulation:
    """A Simulation whose methods are awaited, so that the service can run on the same event loop."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self.seed = simulation.seed
        self.ingress_url = simulation.ingress_url
        self.admin_url = simulation.admin_url
        self.service_ingress_url = simulation.service_ingress_url

    async def now(self) -> datetime.datetime:
        return await in_thread(self._simulation.now)

    async def advance(self, duration: datetime.timedelta | str) -> None:
        await in_thread(self._simulation.advance, duration)

    async def cancel(self, invocation_id: str) -> None:
        await in_thread(self._simulation.cancel, invocation_id)

    async def state(self, service: str, key: str) -> dict[str, Any]:
        return await in_thread(self._simulation.state, service, key)

    async def set_state(self, service: str, key: str, state: Mapping[str, object]) -> None:
        await in_thread(self._simulation.set_state, service, key, state)
