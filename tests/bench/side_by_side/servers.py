"""The processes of a benchmark: servers of either kind, the service that they call, the load."""
import contextlib
import fcntl
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "cluster"))
from processes import serve_command

DATA = os.environ.get("BENCH_DATA", os.path.join(tempfile.gettempdir(), "bench-data"))
LOCK = os.path.join(tempfile.gettempdir(), "bench.lock")
SERVICE_PORT = 23080
# For the driver and the native service. glibc caches only 7 freed blocks of a size by default, and a batch frees more.
CHEAP_MALLOC = {"GLIBC_TUNABLES": "glibc.malloc.tcache_count=4096"}
E2E = os.environ.get("BENCH_E2E", os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))


@contextlib.contextmanager
def alone_on_the_machine():
    """Of everybody who measures with these programs."""
    with open(LOCK, "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def program(name):
    return os.path.join(DATA, "bin", name)


def version(kind):
    return subprocess.check_output([os.environ[f"BENCH_{kind.upper()}"], "--version"], text=True).splitlines()[0]


def until(answers, seconds, what):
    """Asks every few milliseconds; whoever does not listen yet is asked again."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if answers():
                return
        time.sleep(0.002)
    raise RuntimeError(f"timed out after {seconds} s waiting for {what}")


class Server:
    """One process. Its kind is `reference`, `baseline` or `perdure`; BENCH_<KIND> names the binary."""

    def __init__(self, kind, number=0, peers=(), env=None):
        self.kind, self.number, self.peers, self.env = kind, number, peers, env or {}
        self.folder = os.path.join(DATA, f"{kind}-{number}")
        self.process = None
        self.began = self.began_wall = 0.0
        self.healthy_ms = self.first_answer_ms = 0.0

    def ports(self):
        return {kind: 23100 + 10 * self.number + at for at, kind in enumerate(("ingress", "admin", "node"))}

    def address(self, kind):
        return f"127.0.0.1:{self.ports()[kind]}"

    def start(self, fresh=True):
        if fresh:
            shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder, exist_ok=True)
        command, env = self._reference() if self.kind == "reference" else self._perdure()
        with open(self.folder + ".log", "ab") as log:
            self.began, self.began_wall = time.monotonic(), time.time()
            self.process = subprocess.Popen(command, env=os.environ | env | self.env, stdout=log,
                                            stderr=log, start_new_session=True)

    def _perdure(self):
        command = serve_command(os.environ[f"BENCH_{self.kind.upper()}"], self.folder, self.number, self.ports())
        command += ["--log-level", "warn"]
        if self.peers:
            first = self.peers[0]
            command += ["--replication", "2"] if first is self else ["--join", first.address("node")]
        return command, {}

    def _reference(self):
        env = {
            "RESTATE_BASE_DIR": self.folder,
            "RESTATE_NODE_NAME": f"n{self.number}",
            "RESTATE_CLUSTER_NAME": "bench",
            "RESTATE_DEFAULT_NUM_PARTITIONS": "4",
            "RESTATE_LISTEN_MODE": "tcp",
            "RESTATE_BIND_ADDRESS": self.address("node"),
            "RESTATE_ADVERTISED_ADDRESS": "http://" + self.address("node"),
            "RESTATE_INGRESS__BIND_ADDRESS": self.address("ingress"),
            "RESTATE_ADMIN__BIND_ADDRESS": self.address("admin"),
            "RESTATE_DISABLE_TELEMETRY": "true",
            "RESTATE_LOG_FILTER": "warn",
        }
        if self.peers:
            addresses = ["http://" + peer.address("node") for peer in self.peers]
            env |= {
                "RESTATE_METADATA_CLIENT__ADDRESSES": json.dumps(addresses),
                "RESTATE_DEFAULT_REPLICATION": "2",
                "RESTATE_AUTO_PROVISION": "true" if self.peers[0] is self else "false",
            }
        return [os.environ["BENCH_REFERENCE"]], env

    def ask(self, kind, method, path, body=None):
        connection = http.client.HTTPConnection(self.address(kind), timeout=20)
        with contextlib.closing(connection):
            headers = {"content-type": "application/json"} if body is not None else {}
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()

    def since_start_ms(self):
        return (time.monotonic() - self.began) * 1000

    def wait_healthy(self):
        """Returns how long that took since its start, in ms, as the next does."""
        for kind, path in (("admin", "/health"), ("ingress", "/restate/health")):
            until(lambda: self._is_alive() and self.ask(kind, "GET", path)[0] == 200, 120, f"{self.folder} to be healthy")
        return self.since_start_ms()

    def wait_first_answer(self):
        until(lambda: self.ask("ingress", "POST", "/Bench/echo", '"up"') == (200, b'"up"'), 60, "the first response")
        return self.since_start_ms()

    def _is_alive(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"the server exited with code {self.process.returncode}; see {self.folder}.log")
        return True

    def register(self, http1=False):
        body = json.dumps({"uri": f"http://127.0.0.1:{SERVICE_PORT}", "use_http_11": http1})
        until(lambda: self.ask("admin", "POST", "/deployments", body)[0] in (200, 201), 30, "the deployment to be registered")

    def kill(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(15)
            except subprocess.TimeoutExpired:
                self.kill()

    def remove(self):
        if self.process and self.process.poll() is None:
            self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


@contextlib.contextmanager
def running(kind, nodes=1, env=None, service_kind="native"):
    """A fresh server that knows the service, or a cluster of them; and both are gone afterwards."""
    servers = []
    servers += [Server(kind, number, servers if nodes > 1 else (), env) for number in range(nodes)]
    with service(service_kind):
        try:
            for server in servers:
                server.start()
            for server in servers:
                server.healthy_ms = server.wait_healthy()
            servers[0].register(http1=service_kind == "sdk-rr")
            for server in servers:
                server.first_answer_ms = server.wait_first_answer()
            yield servers
        finally:
            for server in servers:
                server.remove()


@contextlib.contextmanager
def service(kind="native"):
    """Answers what the servers ask: `native` in about 1.5 µs, `sdk` and `sdk-rr` with the TypeScript SDK."""
    command = [program("bench-endpoint"), "--port", str(SERVICE_PORT)]
    if kind != "native":
        command = ["node", os.path.join(E2E, "bench_services.ts"), str(SERVICE_PORT),
                   "bidirectional" if kind == "sdk" else "request-response"]
    process = subprocess.Popen(command, env=os.environ | (CHEAP_MALLOC if kind == "native" else {"RESTATE_LOGGING": "ERROR"}))

    def listens():
        socket.create_connection(("127.0.0.1", SERVICE_PORT), 1).close()
        return True

    try:
        until(listens, 30, "the service to listen")
        yield process
    finally:
        process.kill()
        process.wait()


runs = 0


def new_run_id():
    global runs
    runs += 1
    return f"{time.time_ns() // 1_000_000:x}{runs}"


def begin_load(target, scenario, in_flight, **options):
    """bench-driver, under way; each run has keys of its own."""
    options = {"run_id": new_run_id()} | options
    command = [program("bench-driver"), "--targets", target, "--scenario", scenario,
               "--concurrency", str(in_flight)]
    for name, value in options.items():
        command += ["--" + name.replace("_", "-")] + ([] if value is True else [str(value)])
    return subprocess.Popen(command, stdout=subprocess.PIPE, env=os.environ | CHEAP_MALLOC)


def end_load(process):
    said = process.communicate()[0]
    if process.returncode != 0:
        raise RuntimeError(f"bench-driver exited with code {process.returncode}")
    return json.loads(said)


def load(target, scenario, in_flight, **options):
    return end_load(begin_load(target, scenario, in_flight, **options))
