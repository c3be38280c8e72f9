"""One bash session that takes commands one at a time, like a terminal."""
import contextlib
import os
import pathlib
import re
import select
import signal
import subprocess
import time
from collections.abc import Callable

STATUS = re.compile(r"\x1e(\d+)\x1e")
JOB_NOTICE = re.compile(r"bash: line \d+: +\d+ (?:Killed|Terminated) .*\n")


class Shell:
    def __init__(self, folder: pathlib.Path, environment: dict[str, str]) -> None:
        self._output, write_end = os.pipe()
        self._bash = subprocess.Popen(["bash"], cwd=folder, env=environment, stdin=subprocess.PIPE,
                                      stdout=write_end, stderr=write_end, start_new_session=True)
        os.close(write_end)

    def run(self, command: str, is_complete: Callable[[str], bool],
            timeout_s: float) -> tuple[int | None, str]:
        """Returns the exit status (None after a timeout) and the output.

        A background job prints after its command has returned, so this goes on reading until
        `is_complete(output)`.
        """
        assert self._bash.stdin is not None
        self._bash.stdin.write(f"{{ {command}\n}} </dev/null; printf '\\036%d\\036' $?\n".encode())
        self._bash.stdin.flush()
        deadline = time.monotonic() + timeout_s
        received = b""
        while True:
            text = received.decode(errors="replace")
            found = STATUS.search(text)
            status = int(found[1]) if found else None
            output = JOB_NOTICE.sub("", STATUS.sub("", text))
            if found and is_complete(output):
                return status, output
            left_s = max(0.0, deadline - time.monotonic())
            if not left_s or not select.select([self._output], [], [], left_s)[0]:
                return status, output
            chunk = os.read(self._output, 65536)
            if not chunk:
                return status, output
            received += chunk

    def close(self) -> None:
        """Ends bash and the jobs it started, which share its process group."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._bash.pid, signal.SIGKILL)
        self._bash.communicate()
        os.close(self._output)
