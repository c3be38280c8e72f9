"""Records the block writes of a loaded server in a guest, and starts a server from what power cuts leave. Needs root.

The clients note how long the log of writes is at each acknowledgement. A cut is a later position in that log, just
before a flush. The disk then has everything up to the previous flush, and none, all or some of the writes since.
"""
import argparse
import contextlib
import itertools
import os
import random
import shutil
import sys
import threading
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import guest
import write_log

sys.path.append(str(guest.TESTS / "backup"))
from bank import Bank, Site, insist, metric, request, sql, wait_until
from sandbox import enter_sandbox, run

SETTINGS = ["--segment-bytes", "8MiB", "--request-bytes-max", "1MiB", "--checkpoint-log-bytes", "1MiB",
            "--checkpoint-every", "5s"]
IN_GUEST = SimpleNamespace(ports={"ingress": 8080, "admin": 9070, "node": 5122}, log_end=str)
LOG_BYTES = 64 << 20  # The recording ends after so much log, which is eight segments.
BLOB_SIZES = (500, 5_000, 50_000, 400_000)  # The tables keep large values in files of their own.
HUNG_SECONDS = 1800
FORMAT = {"ext4": ("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0"), "xfs": ("mkfs.xfs", "-q")}
UNFLUSHED = ("none", "all", "some writes", "some blocks")


class Acknowledged(NamedTuple):
    position: int  # the size of the log of writes when the client had the response
    kind: str
    key: str
    value: object


class Load:
    """Transfers between accounts, and state of several sizes."""

    def __init__(self, log, chance):
        self.bank, self.acknowledged = Bank(), []
        self._log, self._chance, self._numbers = log, chance, itertools.count()

    def note(self, kind, key="", value=None):
        self.acknowledged.append(Acknowledged(os.path.getsize(self._log), kind, key, value))

    def _transfer(self):
        key, is_send = f"t{next(self._numbers)}", self._chance.random() < 0.3
        source, target = self._chance.sample(sorted(self.bank.expected([])), 2)
        order = {"from": source, "to": target, "amount": self._chance.randint(1, 1000), "sleep_ms": 30 * is_send}
        self.bank.sent[key] = order
        status, text = request(IN_GUEST, "ingress", "POST", "/Bank/transfer" + "/send" * is_send, order,
                               {"idempotency-key": key})
        if status // 100 == 2:
            self.note("transfer", key, None if is_send else text)

    def _fill(self):
        key, size = f"b{next(self._numbers)}", self._chance.choice(BLOB_SIZES)
        if request(IN_GUEST, "ingress", "POST", f"/Blob/{key}/fill", size)[0] == 200:
            self.note("blob", key, size)

    @contextlib.contextmanager
    def running(self):
        stopped = threading.Event()

        def repeat(action):
            while not stopped.is_set():
                action()

        clients = [threading.Thread(target=repeat, args=[action]) for action in [self._transfer] * 4 + [self._fill]]
        for client in clients:
            client.start()
        try:
            yield
        finally:
            stopped.set()
            for client in clients:
                client.join()


def record(machine, site, file_system, chance):
    """Leaves the empty file system in before.img, and the writes to it in writes.log."""
    before, disk, log = (site.folder / name for name in ("before.img", "recorded.img", "writes.log"))
    run("truncate", "--size=2G", before)
    run(*FORMAT[file_system], before)
    run("cp", "--sparse=always", before, disk)
    log.touch()
    addresses = " ".join(f"--{kind} :{port}" for kind, port in IN_GUEST.ports.items())
    script = f"""echo {guest.HOST_ADDRESS} handlers.test >/etc/hosts
                 modprobe -a crc32c {file_system}
                 mount -t {file_system} /dev/vda /mnt
                 exec perdure serve --data-dir /mnt/n1 --node-name n1 --partitions 4 --shards 2 \\
                   {addresses} {' '.join(SETTINGS)}"""
    load, network = Load(log, chance), guest.forwarding(IN_GUEST.ports.values())
    with machine.running(script, network, *write_log.qemu_options(disk, log)) as qemu:
        def wait_for(what, holds):
            wait_until(lambda: qemu.poll() is not None or holds(), HUNG_SECONDS, what)
            assert qemu.poll() is None, "the guest has stopped"

        wait_for("the server is ready", lambda: "ready " in machine.console.read_text(errors="replace"))
        insist(IN_GUEST, "admin", "POST", "/deployments", {"uri": site.endpoint.replace("127.0.0.1", "handlers.test")})
        load.note("deployment")
        with load.running():
            wait_for("enough log", lambda: threading.Event().wait(1) or (
                metric(IN_GUEST, "perdure_wal_bytes_total") or 0) >= LOG_BYTES)
        snapshots = metric(IN_GUEST, "perdure_snapshot_seconds_count")
        assert snapshots >= 8, f"only {snapshots} snapshots were taken"
        assert metric(IN_GUEST, "perdure_log_disk_bytes") < LOG_BYTES, "no segment of the log was deleted"
    disk.unlink()
    return load, int(snapshots)


def losses(site, disk, load, position, chance):
    """Starts a server on the disk image. Yields what is wrong with that which was acknowledged before `position`."""
    due = [each for each in load.acknowledged if each.position <= position]
    transfers = {each.key: each.value for each in due if each.kind == "transfer"}
    blobs = {each.key: each.value for each in due if each.kind == "blob"}
    mounted = site.folder / "mounted"
    mounted.mkdir(exist_ok=True)
    run("mount", "-o", "loop", disk, mounted)
    node = site.node(*SETTINGS)
    node.number, node.folder, node.shards = 1, str(mounted / "n1"), 2
    try:
        try:
            node.start()
        except RuntimeError as error:
            yield str(error)
            return
        if not due:
            return
        if not sql(node, "select id from sys_deployment"):
            yield "the deployment is lost"
            return
        present = load.bank.settled_transfers(node)
        if lost := transfers.keys() - present:
            yield f"{len(lost)} transfers are lost, such as {min(lost)}"
        if load.bank.balances(node) != load.bank.expected(present):
            yield "the balances are not the sums of the transfers"
        answered = [key for key, receipt in transfers.items() if receipt and key in present]
        for key in answered[-10:] + chance.sample(answered, min(10, len(answered))):
            again = request(node, "ingress", "POST", "/Bank/transfer", load.bank.sent[key], {"idempotency-key": key})
            if again != (200, transfers[key]):
                yield f"transfer {key} had the receipt {transfers[key]}, and now has {again}"
        rows = sql(node, "select service_key, value_length from state where service_name = 'Blob'")
        sizes = {row["service_key"]: row["value_length"] for row in rows}
        if lost := [key for key, size in blobs.items() if sizes.get(key) != size]:
            yield f"{len(lost)} values are lost, such as {lost[0]}"
        with open(node.log_path, errors="replace") as events:
            yield from (f"the server logged: {line}" for line in events if "corrupt" in line.lower())
    finally:
        node.kill()
        run("umount", mounted)


def draw_cuts(log, count, chance):
    """Returns indices of flushes. Most follow a single write, so half are from those that follow the most."""
    flushes = [index for index, entry in enumerate(log.entries) if entry.is_flush]
    busiest = sorted(flushes, key=lambda flush: log.last_flush_before(flush) - flush)[:count]
    of_first_start = flushes[:100]
    cuts = chance.sample(of_first_start, min(count // 10, 100)) + chance.sample(busiest, count // 2)
    return sorted(cuts + chance.sample(sorted(set(flushes) - set(cuts)), count - len(cuts)))


def check(machine, site, file_system, cuts, chance):
    load, snapshots = record(machine, site, file_system, chance)
    log = write_log.WriteLog(site.folder / "writes.log")
    flushed, disk, applied = site.folder / "flushed.img", site.folder / "cut.img", 0
    run("cp", "--sparse=always", site.folder / "before.img", flushed)
    drawn = draw_cuts(log, cuts, chance)
    for number, cut in enumerate(drawn):
        durable = log.last_flush_before(cut) + 1
        log.apply(flushed, log.entries[applied:durable])
        applied = durable
        run("cp", "--sparse=always", flushed, disk)
        kept, unflushed = UNFLUSHED[number % len(UNFLUSHED)], log.entries[durable:cut]
        if kept == "some writes":
            unflushed = [entry for entry in unflushed if chance.random() < 0.5]
        log.apply(disk, [] if kept == "none" else unflushed,
                  (lambda: chance.random() < 0.7) if kept == "some blocks" else None)
        if found := list(losses(site, disk, load, log.entries[cut].position, chance)):
            sys.exit(f"{file_system}, cut before entry {cut} with {kept} of the entries from {durable}:\n" +
                     "\n".join(found) + f"\nthe recording is in {site.folder}")
    # A disk that ignored its last flushes must fail the check.
    *_, earlier, _, last = (each.position for each in load.acknowledged if each.kind == "blob")
    run("cp", "--sparse=always", site.folder / "before.img", disk)
    log.apply(disk, [entry for entry in log.entries if entry.position < earlier])
    assert any(" lost" in line for line in list(losses(site, disk, load, last, chance))), \
        "the check passed on a disk that ignored its last flushes"
    flushes = sum(entry.is_flush for entry in log.entries)
    at_risk = sorted(cut - log.last_flush_before(cut) - 1 for cut in drawn)
    print(f"{file_system}: nothing lost at {cuts} cuts, with {at_risk[cuts // 2]} unflushed writes at the median and "
          f"{at_risk[-1]} at most; {len(load.acknowledged)} requests, {flushes} flushes, {snapshots} snapshots")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", type=Path)
    parser.add_argument("handlers", type=Path, help="the program backup_bank")
    parser.add_argument("cache", type=Path, help="for the guest's packages, and the files of a failed run")
    parser.add_argument("--cuts", type=int, default=100, help="for each file system")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", choices=FORMAT)
    arguments = parser.parse_args()
    cache = arguments.cache.resolve()
    root = guest.prepare_root(cache)
    enter_sandbox()
    Path("/run/hosts").write_text("127.0.0.1 localhost handlers.test\n")
    run("mount", "--bind", "/run/hosts", "/etc/hosts")
    for file_system in [arguments.only] if arguments.only else FORMAT:
        folder = cache / file_system
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        machine = guest.Guest(root, folder)
        guest.install_program(arguments.server, machine.root)
        (machine.root / "mnt").mkdir(exist_ok=True)
        with Site(str(arguments.server), folder, handlers=arguments.handlers) as site:
            check(machine, site, file_system, arguments.cuts, random.Random(arguments.seed))
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
