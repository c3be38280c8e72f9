"""The runs of one test, each of which is a process of `perdure-sim serve`."""
import contextlib
import os
import re
import subprocess
import tempfile
import unittest
import warnings
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import cast

from ._clock import App, ServiceClock
from ._clock_patches import patched
from ._cluster import Simulation
from ._programs import SIMULATOR_PATH
from ._server import ServerError


class SimulationFailure(AssertionError):
    """The test raised an exception, or the simulator found a bug. The message is the simulator's report."""


class SimulationWarning(UserWarning):
    """The test passed, but the simulator has something to say, for example of an invocation that keeps failing."""


def _seeds_with_faults(count: int) -> Sequence[int]:
    chosen = os.environ.get("PERDURE_SIM_SEED", "").strip()
    if chosen and not chosen.isdecimal():
        raise ValueError(f"PERDURE_SIM_SEED is '{chosen}', which is not a seed")
    if count < 0:
        raise ValueError(f"seeds is {count}, which is not a count")
    if chosen and count > 0:
        return [int(chosen)] if int(chosen) else []
    return range(1, count + 1)


class Run:
    def __init__(self, seed: int, process: subprocess.Popen[bytes]) -> None:
        self._seed = seed
        self._process = process
        self._cause: BaseException | None = None
        self.steps = self.notes = ""  # once it has passed

    def await_cluster(self) -> Simulation:
        assert self._process.stdout is not None
        first = self._process.stdout.readline()
        ready = re.match(r"ready ingress=(\S+) admin=(\S+) service-ingress=(\S+)", first.decode(errors="replace"))
        if not ready:
            raise ServerError((first + self._process.communicate()[0]).decode(errors="replace"))
        return Simulation(self._seed, *ready.groups())

    @contextlib.contextmanager
    def keeping_failure(self) -> Iterator[None]:
        try:
            yield
        except BaseException as error:
            # Those of pytest.fail() and pytest.raises() are not an Exception.
            is_failure = isinstance(error, Exception) or type(error).__name__ == "Failed"
            if not is_failure or isinstance(error, unittest.SkipTest):
                raise
            self._cause = error

    def finish(self) -> None:
        __tracebackhide__ = True
        cause = self._cause
        failure = "" if cause is None else " ".join(f"the test raised {type(cause).__name__}: {cause}".split())
        report = self._process.communicate(failure[:1000].encode(errors="replace"))[0].decode(errors="replace")
        if self._process.returncode == 0 and (passed := re.match(r"passed steps=(\d+)\n(.*)", report, re.DOTALL)):
            self.steps, self.notes = passed.groups()
            return
        report = report or f"perdure-sim ended with {self._process.returncode}\n"
        raise SimulationFailure(f"{report}To repeat this seed, set PERDURE_SIM_SEED={self._seed}.") from cause


class Seeds(contextlib.ExitStack):
    """It takes the options of simulate(). If `app` is not None, the caller serves it and passes its URL to runs()."""

    def __init__(self, app: object, run: str | None, endpoint: str | None, seeds: int, time: str,
                 disable_retries: bool, args: Sequence[str]) -> None:
        super().__init__()
        if time not in ("skip", "manual"):
            raise ValueError(f"time is '{time}'; give 'skip' or 'manual'")
        if (app is not None) == bool(run or endpoint):
            raise ValueError("give either app, or run or endpoint")
        self._seeds = _seeds_with_faults(seeds)
        folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="perdure-sim-")))
        self._args = [*(["--manual-time"] if time == "manual" else []), *(["--no-retries"] if disable_retries else []),
                      *(["--run", run] if run else []), "--history", str(folder / "history"), *args]
        self.app = app
        if app is not None and self.enter_context(patched()):
            clock = ServiceClock(folder / "clock")
            self.callback(clock.close)
            self.app = clock.around(cast(App, app))
            self._args += ["--clock-file", str(folder / "clock")]

    def runs(self, url: str | None) -> Iterator[Run]:
        """The caller finishes each run before it takes the next."""
        args = [*self._args, *(["--endpoint", url] if url else [])]
        run = self._start(0, args)
        yield run
        args += ["--steps", run.steps]
        for seed in self._seeds:
            run = self._start(seed, args)
            yield run
        if run.notes:
            with warnings.catch_warnings():
                warnings.simplefilter("always")  # A note does not fail a suite that turns warnings into errors.
                warnings.warn(run.notes.rstrip(), SimulationWarning, stacklevel=3)

    def _start(self, seed: int, args: list[str]) -> Run:
        process = self.enter_context(subprocess.Popen(
            [SIMULATOR_PATH, "serve", "--seed", str(seed), *args], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, bufsize=0))
        self.callback(process.kill)  # if the test is interrupted
        return Run(seed, process)
