"""Servers as real processes on the loopback: started, killed, stopped still, looked at."""
import os
import signal
import subprocess
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from ports import free_port


def serve_command(binary, folder, number, ports):
    addresses = [word for kind, port in ports.items() for word in (f"--{kind}", f"127.0.0.1:{port}")]
    return [binary, "serve", "--data-dir", folder, "--node-name", f"n{number}", *addresses]


class Node:
    """One perdure process and its data directory; the process may come and go."""

    def __init__(self, binary, folder, number, arguments=()):
        self.binary, self.number = binary, number
        self.folder = os.path.join(folder, f"n{number}")
        self.log_path = os.path.join(folder, f"n{number}.log")
        self.arguments = list(arguments)
        self.shards = 1
        self.partitions = 4
        self.environment = None  # of the process; by default this one's
        self.move()
        self.process = None
        self.starts = 0
        self._log = open(self.log_path, "ab")

    def move(self):
        """To ports where it was not before."""
        self.ports = {kind: free_port() for kind in ("ingress", "admin", "node")}

    def log_to(self, descriptor):
        """Gives the next process this standard error instead of the log file."""
        self._log.close()
        self._log = descriptor

    def start(self, within=60):
        """Returns when it serves.  Raises with the log's end when it does not."""
        self.launch()
        self.wait_ready(within)

    def launch(self):
        command = serve_command(self.binary, self.folder, self.number, self.ports)
        command += ["--partitions", str(self.partitions), "--shards", str(self.shards)]
        self.process = subprocess.Popen(command + self.arguments, stdout=subprocess.PIPE,
                                        stderr=self._log, env=self.environment, start_new_session=True)
        self.starts += 1

    def wait_ready(self, within=60):
        line = self._first_line(within)
        if not line.startswith("ready "):
            self.kill()
            raise RuntimeError(f"n{self.number} did not start: {line!r}\n{self.log_end()}")

    def _first_line(self, within):
        lines = []
        reader = threading.Thread(target=lambda: lines.append(self.process.stdout.readline()),
                                  daemon=True)
        reader.start()
        reader.join(within)
        return lines[0].decode() if lines else f"nothing said for {within} s"

    def running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """As a power cut does to the process, not to the disk."""
        if self.running():
            self.process.kill()
        if self.process is not None:
            self.process.wait()

    def stand_still(self):
        self.process.send_signal(signal.SIGSTOP)

    def go_on(self):
        self.process.send_signal(signal.SIGCONT)

    def stop(self, within=30):
        """Politely.  Its exit code."""
        if not self.running():
            return self.process.returncode if self.process else None
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(within)
        except subprocess.TimeoutExpired:
            self.kill()
            return None

    def url(self, kind, path=""):
        return f"http://127.0.0.1:{self.ports[kind]}{path}"

    def healthy(self):
        try:
            with urllib.request.urlopen(self.url("node", "/health"), timeout=2) as answer:
                return answer.status == 200
        except OSError:
            return False

    def log_end(self, lines=15):
        with open(self.log_path, "rb") as log:
            return b"\n".join(log.read().splitlines()[-lines:]).decode(errors="replace")


def start_all(nodes):
    """Returns when all serve: some are ready only when others are."""
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_ready()


def stop_all(nodes):
    """At the same time, so that no leader moves for nothing. Their exit codes."""
    with ThreadPoolExecutor(len(nodes)) as at_once:
        return list(at_once.map(Node.stop, nodes))


def log_says(node, *words):
    with open(node.log_path, errors="replace") as log:
        return any(all(word in line for word in words) for line in log)


def wait_until(holds, within, what):
    until = time.monotonic() + within
    while not holds():
        if time.monotonic() > until:
            raise RuntimeError(f"not within {within} s: {what}")
        time.sleep(0.02)
