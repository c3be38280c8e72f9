"""Run the tests in helpers/ against the sources of the npm package and the wheel, with this build's programs.

    test_servers.py BUILD_DIR
"""
import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import source_packages

HERE = Path(__file__).resolve().parent


@contextlib.contextmanager
def counter_service(build, address="127.0.0.1:0"):
    with subprocess.Popen([build / "example_counter", address], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield f"http://{process.stdout.readline().split()[1]}"
        finally:
            process.kill()


def run_helper_test(build, project, interpreter, test):
    """`project` is a directory in which the package can be imported."""
    shutil.copy(HERE / "helpers" / test, project)
    with counter_service(build) as url:
        subprocess.run([interpreter, test], cwd=project, env=os.environ | {"SERVICE_URL": url}, check=True)


def main():
    build = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        source_packages.install(project, build)
        run_helper_test(build, project, "node", "server.test.mjs")
        run_helper_test(build, project, sys.executable, "server_test.py")
    print("2 passed, 0 failed")


if __name__ == "__main__":
    main()
