"""Installs the stock SDKs, and gives the commands that start programs which use them."""
import pathlib
import re
import shlex
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILT = ROOT / "build/sdks"
GO = ("env", "GOTOOLCHAIN=auto", "go")


def node(source: pathlib.Path, folder: pathlib.Path) -> str:
    """Copies `source` into `folder`, where it finds the SDK."""
    subprocess.run([ROOT / "tests/e2e/install"], check=True)
    modules = ROOT / "tests/e2e/node_modules"
    (folder / "node_modules").symlink_to(modules)
    (folder / "package.json").write_text('{"type": "module"}')
    return shlex.join(["node", shutil.copy(source, folder)])


def prepare(language: str) -> list[str]:
    """Returns the command of the services in tests/sdks, which lacks only their port."""
    return subprocess.run([ROOT / "tests/sdks/build", language], check=True, stdout=subprocess.PIPE,
                          text=True).stdout.splitlines()


def python(source: pathlib.Path) -> str:
    return shlex.join([prepare("python")[0], str(source)])


def go(source: pathlib.Path) -> str:
    program = BUILT / "go/example"
    subprocess.run([*GO, "build", "-buildvcs=false", "-o", program, "."], cwd=source, check=True)
    return shlex.quote(str(program))


def java(source: pathlib.Path, main_class: str, folder: pathlib.Path) -> str:
    built = subprocess.run(["mvn", "--batch-mode", f"-Doutput={folder}", "compile", "dependency:copy-dependencies"],
                           cwd=source, stdout=subprocess.PIPE, text=True, check=False)
    # -Werror cannot do this, because javac always warns that the SDK's annotation processor is for Java 17.
    has_warning_in_source = re.search(r"^\[WARNING] .*\.java:", built.stdout, re.MULTILINE)
    if built.returncode != 0 or has_warning_in_source:
        sys.exit(f"{built.stdout}\n{source} does not compile without warnings")
    return shlex.join(["java", "-cp", f"{folder}/classes:{folder}/dependency/*", main_class])
