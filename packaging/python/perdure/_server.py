"""A throw-away server for tests."""
import atexit
import contextlib
import http.client
import json
import os
import re
import selectors
import shutil
import subprocess
import tempfile
from pathlib import Path

from ._programs import SERVER_PATH

# Given as variables, so that the caller's arguments override them.
_TEST_SETTINGS = {
    "PERDURE_INGRESS": "127.0.0.1:0",
    "PERDURE_ADMIN": "127.0.0.1:0",
    "PERDURE_NODE": "127.0.0.1:0",
    "PERDURE_SHARDS": "1",
    "PERDURE_PARTITIONS": "4",
    "PERDURE_NO_PROXY": "*",
}


class ServerError(Exception):
    """The server did not start, or it refused a registration."""


class Server:
    """A running server on free loopback ports, with a temporary data directory.

    `args` go to `perdure serve`, and `timeout` limits its start, in seconds. The server ignores the
    PERDURE_* variables of the environment. It is stopped at the end of a `with` block, and at the latest
    when this process exits.
    """

    def __init__(self, *args: str, timeout: float = 60) -> None:
        self._args = args
        self._timeout = timeout
        self._directory = Path(tempfile.mkdtemp(prefix="perdure-"))
        self._log_path = self._directory / "server.log"
        self._log_path.touch()
        self._settings = {**_TEST_SETTINGS, "PERDURE_DATA_DIR": str(self._directory / "data")}
        self._process: subprocess.Popen[bytes] | None = None
        self._final_log: str | None = None  # set when the server is stopped, as its log file is deleted
        atexit.register(self.stop)
        self.restart()

    @property
    def ingress_url(self) -> str:
        """Where clients call handlers, such as http://127.0.0.1:41234."""
        return f"http://{self._settings['PERDURE_INGRESS']}"

    @property
    def admin_url(self) -> str:
        return f"http://{self._settings['PERDURE_ADMIN']}"

    def register(self, url: str) -> str:
        """Register the services that are served at `url`, and return the id of the deployment."""
        # Unlike urllib, http.client ignores proxy variables.
        with contextlib.closing(http.client.HTTPConnection(self._settings["PERDURE_ADMIN"])) as connection:
            connection.request("POST", "/deployments", json.dumps({"uri": url, "force": True}),
                               {"content-type": "application/json"})
            response = connection.getresponse()
            body = response.read().decode()
        if response.status >= 300:
            raise ServerError(f"cannot register {url}: status {response.status}: {body}")
        return str(json.loads(body)["id"])

    def restart(self) -> None:
        """Kill the server with SIGKILL, and start it again with the same data and addresses."""
        if self._final_log is not None:
            raise ServerError("cannot restart perdure: it was stopped")
        self._kill()
        try:
            self._spawn()
        except BaseException:
            self.stop()
            raise

    def log(self) -> str:
        """Return everything that the server has logged."""
        return self._log_path.read_text(errors="replace") if self._final_log is None else self._final_log

    def stop(self) -> None:
        """Kill the server and delete its data. Further calls do nothing."""
        self._kill()
        self._final_log = self.log()
        shutil.rmtree(self._directory, ignore_errors=True)
        atexit.unregister(self.stop)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _kill(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def _spawn(self) -> None:
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("PERDURE_")}
        with self._log_path.open("ab") as log:
            self._process = subprocess.Popen([SERVER_PATH, "serve", *self._args], env=inherited | self._settings,
                                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        assert self._process.stdout is not None
        with self._process.stdout as output, selectors.DefaultSelector() as selector:
            selector.register(output, selectors.EVENT_READ)
            if not selector.select(self._timeout):
                raise ServerError(f"perdure did not start: it was not ready after {self._timeout} s\n{self.log()}")
            ready = re.match(r"ready ingress=(\S*) admin=(\S*) node=(\S*)", output.readline().decode())
        if not ready:
            raise ServerError(f"perdure did not start: it exited with {self._process.wait()}\n{self.log()}")
        self._settings.update(PERDURE_INGRESS=ready[1], PERDURE_ADMIN=ready[2], PERDURE_NODE=ready[3])
