"""Measures how long a start with another --shards takes, next to a start with the same number.

The server is killed under load before each start. With --backlog it never checkpoints, so its log
is not trimmed, as during an outage of the backup bucket. Every acknowledged add is read back.

BENCH_PERDURE names the binary, as for side_by_side/bench.py.
"""
import argparse
import json
import os
import pathlib
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).parent / "side_by_side"))
from servers import DATA, Server, alone_on_the_machine, begin_load, load, service

IN_FLIGHT = 256
NO_CHECKPOINTS = {"PERDURE_CHECKPOINT_LOG_BYTES": "1024GiB", "PERDURE_DIRTY_BYTES_MAX": "1024GiB",
                  "PERDURE_CHECKPOINT_EVERY": "1h"}


class LoggingServer(Server):
    def _perdure(self) -> tuple[list[str], dict[str, str]]:
        command, env = super()._perdure()
        command[command.index("--log-level") + 1] = "info"
        return [*command, "--log-format", "json"], env

    def restart_under_load(self, shards: int) -> str:
        """Returns the measurements as text."""
        driver = begin_load(self.address("ingress"), "echo", IN_FLIGHT, seconds=60)
        try:
            time.sleep(1)
            self.kill()
        finally:
            driver.kill()
            driver.communicate()
        log = pathlib.Path(self.folder + ".log")
        log.write_text("")
        self.env["PERDURE_SHARDS"] = str(shards)
        self.start(fresh=False)
        text = f"first response after {self.wait_first_answer():.0f} ms"
        events = {each["event"]: each for each in map(json.loads, (
            line for line in log.read_text().splitlines() if "reshard." in line))}
        if "reshard.skipped" in events:
            raise RuntimeError(events["reshard.skipped"]["why"])
        if "reshard.committed" in events:
            text += (f", {events['reshard.committed']['took_ms']} ms of them to copy "
                     f"{events['reshard.copying']['bytes'] / 1e6:.0f} MB")
        return text


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--shards", type=int, nargs="+", default=[1, 1, 3, 3, 8, 2, 2],
                        help="the number at each start (default: 1 1 3 3 8 2 2)")
    parser.add_argument("--requests", type=int, default=200_000, help="adds before the first kill (default: 200000)")
    parser.add_argument("--backlog", action="store_true", help="never checkpoint or trim")
    args = parser.parse_args()
    os.makedirs(DATA, exist_ok=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the server is stopped
    expected = os.path.join(DATA, "expected")
    env = {"PERDURE_SHARDS": str(args.shards[0])} | (NO_CHECKPOINTS if args.backlog else {})
    server = LoggingServer("perdure", env=env)
    with alone_on_the_machine(), service():
        try:
            server.start()
            server.wait_healthy()
            server.register()
            server.wait_first_answer()
            load(server.address("ingress"), "add", IN_FLIGHT, requests=args.requests, seconds=3600, keys=10_000,
                 dump_expected=expected)
            for before, after in zip(args.shards, args.shards[1:], strict=False):
                print(f"{before} to {after} shards: {server.restart_under_load(after)}", flush=True)
            found = load(server.address("ingress"), "readback", 64, expected=expected, seconds=120)
        finally:
            server.remove()
    print(f"{found['readback_done']} keys read back: {found['readback_bad']} wrong, {found['readback_lost']} lost")
    return 0 if found["readback_done"] > 0 and found["readback_bad"] == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
