"""Runs a test against simulated clusters, with one `perdure-sim serve` for each seed."""
from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import datetime
import http.client
import inspect
import json
import math
import os
import re
import subprocess
import unittest
import urllib.parse
from collections.abc import Callable, Sequence
from typing import Any, Literal

from ._asgi import serving
from ._programs import SIMULATOR_PATH
from ._server import ServerError


class SimulationFailure(AssertionError):
    """The test raised an exception, or the simulator found a bug. The message is the simulator's report."""


@dataclasses.dataclass(frozen=True)
class Simulation:
    """An empty simulated cluster in which the service is registered. `seed` is 0 in the run without faults."""

    seed: int
    ingress_url: str
    admin_url: str
    service_ingress_url: str  # for calls from the service's closures, which do not wait for working handlers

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


def _failure_of(test: Callable[[Simulation], object], simulation: Simulation) -> BaseException | None:
    try:
        if inspect.iscoroutine(result := test(simulation)):
            asyncio.run(result)
    except BaseException as error:
        # Those of pytest.fail() and pytest.raises() are not an Exception.
        is_failure = isinstance(error, Exception) or type(error).__name__ == "Failed"
        if not is_failure or isinstance(error, unittest.SkipTest):
            raise
        return error
    return None


def _run_seed(args: list[str], seed: int, test: Callable[[Simulation], object]) -> str:
    """Return the number of steps that the handlers took."""
    __tracebackhide__ = True
    with subprocess.Popen([SIMULATOR_PATH, "serve", "--seed", str(seed), *args], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0) as process:
        assert process.stdout is not None
        first = process.stdout.readline()
        ready = re.match(r"ready ingress=(\S+) admin=(\S+) service-ingress=(\S+)", first.decode(errors="replace"))
        if not ready:
            raise ServerError((first + process.communicate()[0]).decode(errors="replace"))
        cause = _failure_of(test, Simulation(seed, *ready.groups()))
        failure = "" if cause is None else " ".join(f"the test raised {type(cause).__name__}: {cause}".split())
        report = process.communicate(failure[:1000].encode(errors="replace"))[0].decode(errors="replace")
    if process.returncode == 0 and (passed := re.match(r"passed steps=(\d+)", report)):
        return passed[1]
    report = report or f"perdure-sim ended with {process.returncode}\n"
    raise SimulationFailure(f"{report}To repeat this seed, set PERDURE_SIM_SEED={seed}.") from cause


def _seeds_with_faults(count: int) -> Sequence[int]:
    chosen = os.environ.get("PERDURE_SIM_SEED", "").strip()
    if chosen and not chosen.isdecimal():
        raise ValueError(f"PERDURE_SIM_SEED is '{chosen}', which is not a seed")
    if count < 0:
        raise ValueError(f"seeds is {count}, which is not a count")
    if chosen and count > 0:
        return [int(chosen)] if int(chosen) else []
    return range(1, count + 1)


def simulate(test: Callable[[Simulation], object], *, app: object = None, run: str | None = None,
             endpoint: str | None = None, seeds: int = 0, time: Literal["skip", "manual"] = "skip",
             args: Sequence[str] = ()) -> None:
    """Run `test`, which may be async, once without faults and then under `seeds` seeds of faults.

    The service is `app`, as from restate.app(), which is served in this process; or the shell command `run`,
    which gets PORT and RESTATE_INGRESS_URL; or it is running at `endpoint`. With time="skip", time skips to the
    next timer while the test waits for a result. With "manual", it passes only in advance(). `args` go to
    `perdure-sim serve`. Raises SimulationFailure at the first seed that fails.
    """
    __tracebackhide__ = True
    if time not in ("skip", "manual"):
        raise ValueError(f"time is '{time}'; give 'skip' or 'manual'")
    if (app is not None) == bool(run or endpoint):
        raise ValueError("give either app, or run or endpoint")
    faulty = _seeds_with_faults(seeds)
    with contextlib.ExitStack() as stack:
        url = endpoint if app is None else stack.enter_context(serving(app))
        common = [*(["--manual-time"] if time == "manual" else []), *(["--run", run] if run else []),
                  *(["--endpoint", url] if url else []), *args]
        steps = _run_seed(common, 0, test)
        for seed in faulty:
            _run_seed([*common, "--steps", steps], seed, test)
