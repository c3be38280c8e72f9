"""A test case that runs `perdure` in a folder of its own. The program is the first argument of the test."""
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / folder) for folder in ("cluster", "compat", "service_test")]
PERDURE = Path(sys.argv.pop(1)).resolve()
TIMEOUT_S = 90


class TerminalTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="perdure-")))
        self.variables = {"PATH": os.environ["PATH"], "HOME": self.enterContext(tempfile.TemporaryDirectory())}
        self.server = None
        self.mark = 0

    def start(self, *arguments):
        """Starts a server on free ports. All that it prints goes to output()."""
        ports = {f"PERDURE_{name}": "127.0.0.1:0" for name in ("INGRESS", "ADMIN", "NODE")}
        self.mark = 0
        with (self.folder / "output.log").open("w") as log:
            self.server = subprocess.Popen([PERDURE, *arguments], cwd=self.folder, env=self.variables | ports,
                                           stdout=log, stderr=log, start_new_session=True)
        self.addCleanup(self.server.wait)
        self.addCleanup(self.server.terminate)

    def output(self):
        """What the server has printed since skip_output()."""
        return (self.folder / "output.log").read_text(errors="replace")[self.mark:]

    def skip_output(self):
        self.mark += len(self.output())

    def wait_until(self, condition, what):
        deadline = time.monotonic() + TIMEOUT_S
        while not (result := condition()):
            if time.monotonic() > deadline:
                self.fail(f"never saw {what}; the server printed:\n{self.output()}")
            time.sleep(0.05)
        return result

    def expect(self, pattern):
        return self.wait_until(lambda: re.search(pattern, self.output()), pattern)

    def perdure(self, *arguments, status=0, piped=b"", **variables):
        """Returns standard output, and then standard error."""
        done = subprocess.run([PERDURE, *arguments], cwd=self.folder, env=self.variables | variables, input=piped,
                              capture_output=True, timeout=TIMEOUT_S, check=False)
        self.assertEqual(done.returncode, status, done)
        return (done.stdout + done.stderr).decode()

    def send(self, *arguments):
        return self.perdure("call", "--send", *arguments).strip()

    def wait_for_status(self, invocation, status):
        self.wait_until(lambda: invocation in self.perdure("invocations", "list", "--status", status), status)
