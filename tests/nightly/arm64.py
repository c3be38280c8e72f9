"""The nightly part for arm64, whose programs are cross-compiled and run under qemu-user."""
import concurrent.futures
import shlex
import sys
from pathlib import Path

from replay_tokens import new_tokens
from run import ROOT, Failure, Run

SEEDS = 50
BUILD = ROOT / "build/arm64"


def emulated(run: Run, program: str) -> Path:
    """Return a script that runs the program under the emulator."""
    script = run.directory / program
    command = shlex.join(["qemu-aarch64", "-L", str(BUILD / "sysroot"), str(BUILD / program)])
    script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
    script.chmod(0o755)
    return script


def arm64(run: Run) -> str:
    """Move a data directory to an emulated arm64 server and back, and replay 50 seeds of x86-64 there, once."""
    run.require("build", "env", "PRESET=arm64", ROOT / "dev", "build", "perdure", "perdure-sim")
    run.require("data", "env", f"PYTHONPATH={ROOT}/tests/backup", sys.executable,
                ROOT / "tests/compat/other_architecture.py", run.build / "perdure", run.build / "tests/backup_bank",
                emulated(run, "perdure"))
    simulator = emulated(run, "perdure-sim")

    def replay(token: str, status: int) -> None:
        outcome = run.execute(token, simulator, "replay", token)
        if outcome.status != status or "this run is identical" not in outcome.output():
            raise Failure(f"arm64 did not repeat {token}\n{outcome.failure()}")

    wanted = new_tokens(run, SEEDS)
    with concurrent.futures.ThreadPoolExecutor(run.jobs) as pool:
        list(pool.map(replay, *zip(*wanted, strict=True)))  # A failure or a signal cancels the rest.
    return f"the data moved both ways, and {len(wanted)} runs had the same digest"
