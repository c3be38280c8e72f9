"""What a part of the nightly suite is, and what it may use while it runs."""
import contextlib
import dataclasses
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Failure(Exception):
    """The part found a defect or could not run. The message says how to reproduce it."""


@dataclasses.dataclass(frozen=True)
class Outcome:
    command: str
    status: int | None  # None if the command was stopped at its time limit
    log: Path

    def output(self) -> str:
        return self.log.read_text(errors="replace")

    def failure(self) -> Failure:
        tail = "\n".join(self.output().splitlines()[-40:])
        return Failure(f"{tail}\n\ncommand: {self.command}\nfull output: {self.log}")


@dataclasses.dataclass(frozen=True)
class Run:
    build: Path      # the build directory of the part's preset
    directory: Path  # for logs and other artifacts; it is kept between runs
    seed: int        # the source of all random choices
    jobs: int
    deadline: float  # on the time.monotonic clock

    def seconds_left(self) -> float:
        return max(0.0, self.deadline - time.monotonic())

    def execute(self, log_name: str, *command: object, cwd: Path = ROOT, limit: float | None = None) -> Outcome:
        """Run a command with its output in a log file. After `limit` seconds, kill it and its children."""
        words = [str(word) for word in command]
        log = self.directory / f"{log_name}.log"
        with log.open("w") as file:
            process = subprocess.Popen(words, cwd=cwd, stdin=subprocess.DEVNULL, stdout=file,
                                       stderr=subprocess.STDOUT, start_new_session=True)
        status = None
        try:
            with contextlib.suppress(subprocess.TimeoutExpired):
                status = process.wait(limit)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        return Outcome(shlex.join(words), status, log)

    def require(self, log_name: str, *command: object, cwd: Path = ROOT, limit: float | None = None) -> str:
        """Run a command that must succeed within `limit` seconds, and return its output."""
        outcome = self.execute(log_name, *command, cwd=cwd, limit=limit)
        if outcome.status is None:
            raise Failure(f"{outcome.failure()}\nThe command did not end within {limit:.0f} s.")
        if outcome.status != 0:
            raise outcome.failure()
        return outcome.output()


@dataclasses.dataclass(frozen=True)
class Part:
    name: str
    budget: str                     # the default for --budget
    preset: str                     # the CMake preset to build
    targets: tuple[str, ...]        # what to build before the budget starts
    function: Callable[[Run], str]  # returns a summary of what it covered, or raises Failure
    packages: tuple[str, ...] = ()  # Debian packages and tools that the part needs beyond those of the build

    @property
    def description(self) -> str:
        return (self.function.__doc__ or "").partition("\n")[0]
