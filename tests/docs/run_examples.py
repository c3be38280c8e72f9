"""Runs the `console` blocks of the manual: run_examples.py BUILD_FOLDER [PAGE...]

Each page gets one bash session in an empty folder. docs/testing/README.md describes the
conventions. Commands run as printed, except that ports and the prefix of replay tokens are
replaced by those of this run. PACKAGES in the environment may name a folder in which the npm
package and the wheel are installed; otherwise their sources are used.
"""
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

import manual
from shell import Shell

sys.path += [str(manual.ROOT / "tests/install"), str(manual.ROOT / "tests/cluster")]
import source_packages
from ports import free_port

E2E = manual.ROOT / "tests" / "e2e"
PYTHON_SDK = manual.ROOT / "build" / "sdks" / "python" / "bin"
# own_system.py runs these pages, by the name of each one's example.
TUTORIALS = {"replicated_register": manual.ROOT / "docs/user/simulate_your_system.md",
             "existing_code": manual.ROOT / "docs/user/simulate_existing_code.md"}
TIMEOUT_S = 30
DOWNLOAD_TIMEOUT_S = 400
PORT = re.compile(r"(localhost:|127\.0\.0\.1:|listen\()(\d{4})\b")
FILE_NAME = re.compile(r"(?://|#) ([\w.-]+\.(?:mjs|py|txt|txtpb))\n")
TOKEN = re.compile(r"\bS2-[0-9a-z.]+-[0-9a-f]{8}-")
WHOLE_TOKEN = re.compile(TOKEN.pattern + r"\w+-\d+")
# Without an address these would reach a developer's own server on the default port.
NO_ADDRESS = re.compile(r"perdure (?:cluster|log|backup create|backup status)\b(?!.*--(?:node|data-dir) )")


class Substitutions:
    """Maps the ports and the commit and digest of the replay token printed in a page to those of this run."""

    def __init__(self, token_prefix: str = "") -> None:
        self._token_prefix = token_prefix
        self._token = ""
        self._ports: dict[str, int] = {}

    def _port(self, printed: str) -> int:
        if printed not in self._ports:
            self._ports[printed] = free_port()
        return self._ports[printed]

    def see(self, output: str) -> None:
        """Without a given prefix, the first token that a command prints replaces every token of the page."""
        if not self._token_prefix and not self._token and (found := WHOLE_TOKEN.search(output)):
            self._token = found[0]

    def apply(self, text: str) -> str:
        text = PORT.sub(lambda found: f"{found[1]}{self._port(found[2])}", text)
        return TOKEN.sub(self._token_prefix, text) if self._token_prefix else WHOLE_TOKEN.sub(self._token, text)


def token_prefix_of(build: pathlib.Path) -> str:
    failing = subprocess.run(
        [build / "perdure-sim", "run", "--scenario", "journal_answers_before_sync", "--seeds", "1"],
        capture_output=True, text=True, check=False)
    found = TOKEN.search(failing.stdout)
    if found is None:
        sys.exit(f"perdure-sim printed no replay token:\n{failing.stdout}{failing.stderr}")
    return found[0]


@functools.cache
def npm_settings() -> dict[str, str]:
    """The shell has a home of its own, but npm must still find the user's registry and cache."""
    settings = {name: value for name, value in os.environ.items()
                if re.fullmatch(r"npm_config_\w+|https?_proxy|node_extra_ca_certs", name.lower())}
    home = pathlib.Path.home()
    defaults = {"userconfig": home / ".npmrc", "cache": home / ".npm", "update_notifier": "false", "loglevel": "error"}
    given = {name.lower() for name in settings}
    settings |= {f"npm_config_{name}": str(value) for name, value in defaults.items()
                 if f"npm_config_{name}" not in given}
    return settings | {"no_proxy": f"127.0.0.1,::1,localhost,{os.environ.get('no_proxy', '')}"}


def start_shell(folder: pathlib.Path, build: pathlib.Path, actual: Substitutions) -> Shell:
    """Provides what the README has the reader install: the programs, the packages and the SDKs."""
    packages = pathlib.Path(os.environ.get("PACKAGES", folder / ".packages"))
    if "PACKAGES" not in os.environ:
        source_packages.install(packages, build)
    source_packages.link_node_modules(folder, packages, E2E)
    (folder / ".curlrc").write_text("no-progress-meter\n")  # as on a terminal
    shutil.copytree(manual.ROOT / "examples/greeter", folder / "examples/greeter",
                    ignore=shutil.ignore_patterns("node_modules", "mail.txt"))
    return Shell(folder, {
        **npm_settings(),
        "PATH": f"{build}:{PYTHON_SDK}:{os.environ['PATH']}",
        "HOME": str(folder),
        "PYTHONPATH": str(packages),
        "PERDURE_SHARDS": "2",  # the pages show the output of a machine with two cores
        "PERDURE_INGRESS": actual.apply("127.0.0.1:8080"),
        "PERDURE_ADMIN": actual.apply("127.0.0.1:9070"),
        "PERDURE_NODE": actual.apply("127.0.0.1:5122"),
    })


def run_step(shell: Shell, step: manual.Step, actual: Substitutions, timeout_s: float = TIMEOUT_S) -> str | None:
    """Returns what went wrong, if anything."""
    if NO_ADDRESS.search(step.command):
        return "give the command --node or --data-dir"
    command = actual.apply(step.command)
    stated = re.search(r"# exits with (\d+)", command)
    expected_status = int(stated[1]) if stated else 0
    in_background = command.endswith("&")
    if command.startswith("npm install"):
        timeout_s = DOWNLOAD_TIMEOUT_S
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        status, output = shell.run(
            command, lambda text: not in_background or manual.matches(actual.apply(step.output), text), timeout_s)
        actual.see(output)
        expected = actual.apply(step.output)
        if status == expected_status and manual.matches(expected, output):
            return None
        if "# repeat until" not in command or time.monotonic() > deadline:
            ending = "timed out" if status is None else f"exit status {status}"
            return f"{ending}\n--- the page says\n{expected}--- the command printed\n{output}"
        time.sleep(0.2)


def run_blocks(page: pathlib.Path, folder: pathlib.Path, shell: Shell, actual: Substitutions,
               timeout_s: float = TIMEOUT_S) -> tuple[int, str | None]:
    """Returns the number of commands that passed, and the first failure. Closes the shell."""
    passed = 0
    try:
        for block in manual.blocks(page.read_text()):
            if file := FILE_NAME.match(block.text):
                (folder / file[1]).write_text(actual.apply(block.text))
            for step in manual.steps(block) if block.language == "console" else []:
                if failure := run_step(shell, step, actual, timeout_s):
                    logs = "".join(f"\n--- end of {log.name}\n{log.read_text()[-1000:]}"
                                   for log in sorted(folder.glob("*.log")))
                    return passed, f"{page}:{step.line}: $ {step.command}\n{failure}{logs}"
                passed += 1
    finally:
        shell.close()
    return passed, None


def run_page(page: pathlib.Path, build: pathlib.Path, token_prefix: str) -> tuple[int, str | None]:
    actual = Substitutions(token_prefix)
    with tempfile.TemporaryDirectory(prefix="perdure-docs-", ignore_cleanup_errors=True) as name:
        folder = pathlib.Path(name)
        return run_blocks(page, folder, start_shell(folder, build, actual), actual)


def main() -> int:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[1]).resolve()
    pages = [pathlib.Path(name) for name in sys.argv[2:]]
    pages = pages or [page for page in manual.pages() if page not in TUTORIALS.values()]
    subprocess.run([E2E / "install"], check=True)
    subprocess.run([manual.ROOT / "tests" / "sdks" / "build", "python"], check=True, stdout=subprocess.DEVNULL)
    token_prefix = token_prefix_of(build)
    total = failed = 0
    for page in pages:
        if not any(block.language == "console" for block in manual.blocks(page.read_text())):
            continue
        started = time.monotonic()
        passed, failure = run_page(page, build, token_prefix)
        print(failure or f"{page}: {passed} commands in {time.monotonic() - started:.1f} s", flush=True)
        total += passed
        failed += failure is not None
    print(f"{total} passed, {failed} failed")
    return 1 if failed or not total else 0


if __name__ == "__main__":
    sys.exit(main())
