"""Two cells of the report: starting invocations that sleep and suspend, and waking them all at the same moment."""
import dataclasses
import json
import subprocess
import time

import machine
from servers import SERVICE_PORT, Server, load, running

COUNT = 100_000
SHORT_COUNT = 2_000
TRIAL_COUNT = 2_000
IN_FLIGHT = 256
SECONDS_MAX = 3600
DAY_MS = 86_400_000


@dataclasses.dataclass(frozen=True)
class Phase:
    seconds: float
    cpu_seconds: float


def handled(what: str) -> int:
    """How many attempts the service has ended in that way."""
    counts = subprocess.check_output(["curl", "--silent", "--http2-prior-knowledge", "--noproxy", "*",
                                      f"http://127.0.0.1:{SERVICE_PORT}/count"])
    return int(json.loads(counts)[what])


def wait_for(what: str, count: int) -> None:
    end = time.monotonic() + SECONDS_MAX
    while handled(what) < count:
        if time.monotonic() > end:
            raise RuntimeError(f"after {SECONDS_MAX} s, only {handled(what)} of {count} attempts have ended ({what})")
        time.sleep(0.1)


def start(server: Server, count: int, sleep_ms: int = DAY_MS) -> Phase:
    """Returns when all have suspended. `sleep_ms` is a duration or a time."""
    status, text = server.ask("admin", "PATCH", "/services/BenchSleep", json.dumps({"inactivity_timeout": "0s"}))
    if status != 200:
        raise RuntimeError(f"{server.kind}: cannot set the inactivity timeout: {text.decode()}")
    suspended, cpu, began = handled("suspended"), sum(machine.cpu_seconds(server.process.pid)), time.monotonic()
    sent = load(server.address("ingress"), "sleep", IN_FLIGHT, path="/BenchSleep/sleep/send", sleep_ms=sleep_ms,
                requests=count, seconds=SECONDS_MAX, warmup=0)
    if sent["ok_total"] != count:
        raise RuntimeError(f"{server.kind}: only {sent['ok_total']} of {count} sends were accepted")
    wait_for("suspended", suspended + count)
    return Phase(time.monotonic() - began, sum(machine.cpu_seconds(server.process.pid)) - cpu)


def start_and_wake(server: Server, count: int) -> tuple[Phase, Phase]:
    """A trial tells how long the start will take, because every handler must know the time of the waking."""
    due = time.time() + 2 + 1.5 * start(server, TRIAL_COUNT).seconds * count / TRIAL_COUNT
    woken = handled("sleep")
    started = start(server, count, round(due * 1000))
    if time.time() > due:
        raise RuntimeError(f"{server.kind}: the first invocations woke before the last had started")
    time.sleep(due - time.time())
    cpu = sum(machine.cpu_seconds(server.process.pid))
    wait_for("sleep", woken + count)
    return started, Phase(time.time() - due, sum(machine.cpu_seconds(server.process.pid)) - cpu)


def measure(kind: str, count: int) -> dict[str, float]:
    with running(kind) as (server,):
        started, woken = start_and_wake(server, count)
        return {"count": count, "peak_mb": machine.peak_mb(server.process.pid),
                "start_seconds": started.seconds, "start_cpu": started.cpu_seconds,
                "wake_seconds": woken.seconds, "wake_cpu": woken.cpu_seconds}


def table(by_server: dict[str, dict[str, float]]) -> list[str]:
    """The ratio is that of the last server to the first."""
    runs = list(by_server.values())
    lines = ["| Workload | Per second | Ratio | CPU µs for each | Peak RSS MB |", "|---" * 5 + "|"]
    for phase, label in (("start", "Start {:,.0f} that sleep and suspend"), ("wake", "Wake {:,.0f} at once")):
        rates = [run["count"] / run[f"{phase}_seconds"] for run in runs]
        columns = (rates, [run[f"{phase}_cpu"] / run["count"] * 1e6 for run in runs], [run["peak_mb"] for run in runs])
        rate, cpu, peak = (" / ".join(f"{each:,.0f}" for each in column) for column in columns)
        lines.append(f"| {label.format(runs[0]['count'])} | {rate} | {rates[-1] / rates[0]:.1f} | {cpu} | {peak} |")
    return lines
