"""Checks a real server on a host with few descriptors, an unread log, no hard links, or IPv6.

    host_limits.py BINARY       last line: "N passed, N failed"
"""
import contextlib
import fcntl
import glob
import os
import pathlib
import re
import shlex
import shutil
import socket
import struct
import subprocess
import sys
import threading

from claims import run
from clients import connect, fails, request, send
from cluster_verbs import in_time
from load import add, register
from operator_verbs import perdure
from processes import Node, free_port, log_says
from service import Service


def wrapped(binary, folder, setup):
    """Returns a program that runs the shell command `setup` and then `binary`."""
    path = pathlib.Path(folder, "wrapped")
    path.write_text(f'#!/bin/sh\n{setup}\nexec {shlex.quote(binary)} "$@"\n')
    path.chmod(0o700)
    return str(path)


def preloading(binary, folder, source, definition):
    """Returns a program that runs `binary` with the functions of the C text `source` instead of libc's."""
    library = f"{folder}/preloaded.so"
    subprocess.run(["cc", "-shared", "-fPIC", f"-D{definition}", "-xc", "-", "-o", library],
                   input=source, text=True, check=True)
    return wrapped(binary, folder, f"export LD_PRELOAD={library}")


def partitions_with_snapshots(node):
    # Unlike Path.rglob, glob skips a directory that the server renames meanwhile.
    files = glob.glob("**/*.sst", root_dir=f"{node.folder}/snapshots", recursive=True)
    return len({file.split("/")[0] for file in files})


def has_snapshot(node):
    return partitions_with_snapshots(node) > 0


def few_descriptors(binary, folder):
    node = Node(wrapped(binary, folder, "ulimit -n 256"), folder, 1, ["--checkpoint-every", "1s"])
    node.shards = 2
    service = Service()
    with contextlib.ExitStack() as stack:
        stack.callback(service.close)
        stack.callback(node.kill)
        node.start()
        register(node, service.url)
        client = stack.enter_context(contextlib.closing(connect(node.ports["ingress"])))
        send(client, "POST", "/Counter/k/add")
        for kind, count in (("ingress", 300), ("admin", 40), ("node", 300)):
            for _ in range(count):
                stack.enter_context(socket.create_connection(("127.0.0.1", node.ports[kind]), 30))
        yield "checkpoints go on under idle connections", in_time(lambda: has_snapshot(node))
        yield "a new client is served", not fails(lambda: add(node, "new"))
        yield "a client that has sent requests keeps its connection", \
            send(client, "POST", "/Counter/k/add").text == "2"
        for kind in ("admin", "node"):
            yield f"the {kind} port answers", \
                not fails(lambda kind=kind: request(node.ports[kind], "GET", "/health"))
        yield "no checkpoint failed", not log_says(node, "node.checkpoint.failed")


NO_DESCRIPTOR_FOR_A_DIRECTORY = """#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
int open(const char* path, int flags, int mode) {
  struct stat file;
  if (strstr(path, "/tables") && !access(TRIGGER, F_OK) && !stat(path, &file) && S_ISDIR(file.st_mode)) {
    errno = EMFILE;
    return -1;
  }
  return syscall(SYS_openat, -100 /* AT_FDCWD */, path, flags, mode);
}
int open64(const char* path, int flags, int mode) { return open(path, flags, mode); }
"""


def first_checkpoint_without_descriptors(binary, folder):
    """RocksDB records a new column family and then opens its directory, unless the server keeps that open."""
    trigger = pathlib.Path(folder, "trigger")
    binary = preloading(binary, folder, NO_DESCRIPTOR_FOR_A_DIRECTORY, f'TRIGGER="{trigger}"')
    node = Node(binary, folder, 1, ["--checkpoint-every", "2s"])

    def all_have_snapshots():
        return partitions_with_snapshots(node) == 4

    try:
        node.start()
        trigger.touch()
        in_time(lambda: all_have_snapshots() or log_says(node, "node.checkpoint.failed"))
        trigger.unlink()
        in_time(lambda: all_have_snapshots() or not node.running())
        yield "no attempt leaves a column family behind", not log_says(node, "Column family already exists")
        yield "each of the four partitions gets its first checkpoint", all_have_snapshots()
        yield "the server goes on", node.running() and in_time(node.healthy)
    finally:
        node.kill()


def read_into(lines, descriptor):
    with open(descriptor, "rb", closefd=False) as stream:
        for line in stream:
            lines.append(line)
            if b"log.lines.dropped" in line:
                return


def unread_log(binary, folder, reader, writer):
    node = Node(binary, folder, 1)
    node.log_to(writer)
    try:
        node.start()

        def make_lines(count):  # Each request is logged with over 600 bytes.
            with contextlib.closing(connect(node.ports["node"])) as client:
                client.timeout = 10
                for _ in range(count):
                    send(client, "POST", "/log/" + "x" * 500)
                    client.close()

        yield "requests are answered while the log is not read", not fails(lambda: make_lines(1500))
        metrics = request(node.ports["node"], "GET", "/metrics").text
        yield "dropped lines are counted", re.search(r"perdure_log_lines_dropped_total [1-9]", metrics)
        lines = []
        draining = threading.Thread(target=read_into, args=(lines, reader), daemon=True)
        draining.start()
        yield "the log reports the gap once it is read", \
            in_time(lambda: make_lines(1) or not draining.is_alive())
        yield "no line is torn", all(re.fullmatch(rb"[-0-9T:.]+Z [^Z]*\n", line) for line in lines)
        make_lines(500)
        yield "the server stops although the log is not read", node.stop() == 0
    finally:
        node.kill()
        os.close(reader)
        os.close(writer)


def unread_pipe(binary, folder):
    yield from unread_log(binary, folder, *os.pipe())


def unread_journal_socket(binary, folder):
    yield from unread_log(binary, folder, *(end.detach() for end in socket.socketpair()))


NO_LINKS = """#include <errno.h>
int link(const char* from, const char* to) { errno = ERROR; return -1; }
"""


def without_hard_links(binary, folder, error):
    binary = preloading(binary, folder, NO_LINKS, f"ERROR={error}")
    bucket = f"file://{folder}/bucket"
    node = Node(binary, folder, 1, ["--checkpoint-every", "1s", "--snapshot-destination", bucket])
    second = Node(binary, folder, 2, ["--restore-from", bucket])
    service = Service()
    try:
        node.start()
        register(node, service.url)
        add(node, "k")
        yield f"a snapshot is written although link() gives {error}", in_time(lambda: has_snapshot(node))
        yield f"a backup is made although link() gives {error}", \
            perdure(binary, "backup", "create", "--node", f"127.0.0.1:{node.ports['node']}")[0] == 0
        node.stop()
        yield "it can be exported", perdure(binary, "snapshot", "export", "--data-dir", node.folder)[0] == 0
        shutil.rmtree(f"{node.folder}/tables")
        yield f"it is restored although link() gives {error}", \
            perdure(binary, "snapshot", "restore", "--data-dir", node.folder)[0] == 0
        node.start()
        yield "the state is back", add(node, "k") == 2
        node.stop()
        second.start()
        yield "the backup is restored", add(second, "k") in (2, 3)
    finally:
        second.kill()
        node.kill()
        service.close()


def links_not_permitted(binary, folder):
    yield from without_hard_links(binary, folder, "EPERM")


def links_not_supported(binary, folder):
    yield from without_hard_links(binary, folder, "EOPNOTSUPP")


def idle_connections(binary, folder):
    node = Node(binary, folder, 1, ["--idle-timeout", "1s"])
    try:
        node.start()
        for kind, path in (("ingress", "/restate/health"), ("admin", "/health"), ("node", "/health")):
            with contextlib.closing(connect(node.ports[kind])) as client:
                send(client, "GET", path)
                yield f"the {kind} port closes an idle connection", client.sock.recv(1) == b""
        node.stop()
        node.shards, node.arguments = 2, ["--replication", "2", "--backup-interval", "1h"]
        node.start()
        for setting in ("--replication", "--backup-interval"):
            yield f"{setting} is reported as ineffective", log_says(node, "settings.warning", setting)
        yield "--shards takes effect", log_says(node, "reshard.committed")
    finally:
        node.kill()


def spellings(binary, folder):
    port = free_port()
    for arguments in (["--ingress", str(port)], ["--abort-timeout", "1h30m"], ["--journal-retention", "1 day"],
                      ["--inactivity-timeout", "PT1H"], ["--request-bytes-max", "16 MiB"],
                      ["--dirty-bytes-max", "16Mi"], ["--log-level", "INFO"], ["--lazy-state"],
                      ["--roles", "log, worker, metadata, admin, ingress"]):
        node = Node(binary, folder, 1, arguments)
        if "--ingress" in arguments:
            del node.ports["ingress"]
        try:
            node.start()
        except RuntimeError as refusal:
            yield f"the server starts with {arguments}: {refusal}", False
        else:
            yield f"the server serves with {arguments}", \
                request(node.ports.get("ingress", port), "GET", "/restate/health").status == 200
        finally:
            node.kill()


def request_parameters(binary, folder):
    node = Node(binary, folder, 1)
    admin, service = node.ports["admin"], Service()
    try:
        node.start()
        created = request(admin, "POST", "/deployments", {"uri": service.url, "use_http_11": True})
        changed = request(admin, "PATCH", "/services/Counter", {"journal_retention": "1.5 Days"})
        yield "the admin API reads a duration like a setting", '"journal_retention":"1d 12h"' in changed.text
        yield "and a number", request(node.ports["node"], "GET", "/log/0/records?from=1&most=1k").status == 200
        yield "and a boolean", \
            request(admin, "DELETE", f"/deployments/{created.json()['id']}?force=True").status == 202
    finally:
        node.kill()
        service.close()


def has_ipv6():
    return not fails(lambda: socket.create_server(("::1", 0), family=socket.AF_INET6).close())


def on_all_interfaces(binary, folder):
    node = Node(binary, folder, 1)
    port = node.ports.pop("ingress")
    node.shards, node.arguments = 2, ["--ingress", f":{port}"]
    try:
        node.start()
        for host in ("127.0.0.1", "::1") if has_ipv6() else ("127.0.0.1",):
            yield f"an empty host listens on {host}", \
                not fails(lambda host=host: socket.create_connection((host, port), 30).close())
        yield "the log warns of the open port", log_says(node, "WARN", "UNPROTECTED PORT: the ingress")
    finally:
        node.kill()


def enable_loopback():
    set_flags, is_up = 0x8914, 1  # SIOCSIFFLAGS, IFF_UP
    with socket.socket() as control:
        fcntl.ioctl(control, set_flags, struct.pack("16sH22x", b"lo", is_up))


def in_own_network(binary, folder):
    """Keeps the open port off the machine's network, where the machine allows a namespace."""
    unshare = ["unshare", "--net", "--map-root-user"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
        yield from on_all_interfaces(binary, folder)
        return
    inner = subprocess.run([*unshare, sys.executable, __file__, binary, "--in-own-network"],
                           capture_output=True, text=True, check=False)
    yield f"a port on all interfaces works: {inner.stdout}{inner.stderr}", inner.returncode == 0


if __name__ == "__main__":
    if "--in-own-network" in sys.argv:
        enable_loopback()
        sys.exit(run(on_all_interfaces))
    sys.exit(run(few_descriptors, first_checkpoint_without_descriptors, unread_pipe, unread_journal_socket,
                 links_not_permitted, links_not_supported, idle_connections, spellings, request_parameters,
                 in_own_network))
