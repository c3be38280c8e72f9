"""Follows a tutorial of the framework in an empty folder outside the checkout: own_system.py WAY EXAMPLE

    fetch             with FetchContent of the last commit
    install           with the framework of the last commit, installed as the manual says
    BUILD_FOLDER      with the package of that build, and the example of the working tree
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import manual
from run_examples import TUTORIALS, Substitutions, run_blocks
from shell import Shell

TIMEOUT_S = 1800  # One command builds the framework.


def run(*command, **options):
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, **options)


def repository_of_example(folder):
    """The page takes only the example from it if there is an installed package."""
    for example in TUTORIALS:
        shutil.copytree(manual.ROOT / "examples" / example, folder / "examples" / example)
    identity = ("-c", "user.name=test", "-c", "user.email=", "-c", "commit.gpgsign=false")
    for arguments in (("init", "--quiet"), ("add", "."), (*identity, "commit", "--message", "Add the example")):
        run("git", *arguments, cwd=folder)
    return folder


def prepare(way, home):
    """Returns the variables that the reader has set."""
    if way == "fetch":
        return {"PERDURE_URL": manual.ROOT.as_uri()}
    if way == "install":
        page = TUTORIALS["replicated_register"].read_text()
        [commands] = [block.text for block in manual.blocks(page) if "cmake --install" in block.text]
        run("git", "clone", "--quiet", manual.ROOT, home / "perdure")
        prefix = subprocess.check_output(["bash", "-ec", f"{{ {commands} }} >&2; printenv CMAKE_PREFIX_PATH"],
                                         cwd=home, env=os.environ | {"HOME": str(home)}, text=True).strip()
        shutil.rmtree(home / "perdure")
        return {"PERDURE_URL": manual.ROOT.as_uri(), "CMAKE_PREFIX_PATH": prefix}
    run("cmake", "--install", way, "--prefix", home / "prefix", "--component", "development")
    return {"PERDURE_URL": str(repository_of_example(home / "repository")), "CMAKE_PREFIX_PATH": str(home / "prefix")}


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    way, example, started = sys.argv[1], sys.argv[2], time.monotonic()
    with tempfile.TemporaryDirectory(prefix="perdure-own-system-") as name:
        home = pathlib.Path(name)
        folder = home / example
        folder.mkdir()
        shell = Shell(folder, {"PATH": os.environ["PATH"], "HOME": name, **prepare(way, home)})
        passed, failure = run_blocks(TUTORIALS[example], folder, shell, Substitutions(), TIMEOUT_S)
        if failure:
            sys.exit(failure)
        fetched = folder / "build/_deps/perdure-build"
        assert fetched.exists() == (way == "fetch"), "the framework came from the wrong place"
        assert not list(fetched.glob("libengine_wire.a")), "a part of the server was built"
        if example == "replicated_register":
            assert "build/simulate replay" in (folder / "run.html").read_text(), "the timeline names another program"
    print(f"{passed} commands in {time.monotonic() - started:.0f} s")


if __name__ == "__main__":
    main()
