"""Moves a test into network, mount and process namespaces of its own.

Nothing that the test does there is visible on the machine, no packet leaves, and the kernel ends
every process that it started when the test exits.
"""
import os
import signal
import subprocess
import sys
import threading
import time
import traceback

MARK = "KUBE_TEST_SANDBOX"


def enter_sandbox():
    """Runs this script again inside the namespaces. Returns only there."""
    if MARK not in os.environ:
        if os.geteuid() != 0:
            sys.exit("this test creates network namespaces; run it as root")
        kept = {name: value for name, value in os.environ.items()
                if not name.lower().endswith("_proxy") and not name.startswith(("KUBE", "HELM_", "AWS_"))}
        os.execvpe("unshare", ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc",
                               sys.executable, "-u", *sys.argv], kept | {MARK: "1"})
    if os.getpid() != 1:
        sys.exit(f"{MARK} is set, but this is not the test's sandbox; unset it")
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))  # Process 1 has no default action.
    run("ip", "link", "set", "lo", "up")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")  # for the names of network namespaces


def run(*command, **options):
    """Runs a command that must succeed, and returns its output."""
    words = [str(word) for word in command]
    result = subprocess.run(words, capture_output=True, text=True, check=False, **options)
    if result.returncode != 0:
        raise RuntimeError(f"{' '.join(words)} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def in_background(errors, function, *arguments):
    """Calls the function in a thread. If it raises an exception, the traceback goes to the list `errors`."""
    def guarded():
        try:
            function(*arguments)
        except Exception:
            errors.append(traceback.format_exc())

    threading.Thread(target=guarded, daemon=True).start()


def wait_for(what, obstacle, seconds=300):
    """Polls `obstacle`, which returns why `what` is not true yet, or something false when it is."""
    deadline = time.monotonic() + seconds
    while why := obstacle():
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {seconds} s for {what}: {why}")
        time.sleep(0.5)
