"""Check the commit that cmake/build_info.cmake reports for each way of getting the source.

    build_info.py CMAKE
"""
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CMAKE = sys.argv[1]


def git(folder, *words):
    return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words], cwd=folder,
                          check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def generate(source, out, environment=None):
    subprocess.run([CMAKE, f"-DSOURCE={source}", "-DVERSION=1.2.3", f"-DOUT={out}", "-P",
                    ROOT / "cmake/build_info.cmake"], check=True, env=environment)
    return re.search(r'\.text = "(.*)"', out.read_text())[1]


def main(scratch):
    source, out = scratch / "a checkout", scratch / "build_info.cpp"
    (source / "engine/build_info").mkdir(parents=True)
    shutil.copy(ROOT / ".gitattributes", source)
    (source / "engine/build_info/archive_commit.txt").write_text("$Format:%H$\n")
    (source / "a.cpp").write_text("int a;\n")
    assert generate(source, out) == "1.2.3 (unknown commit)"

    git(source, "init", "-q")
    git(source, "add", ".")
    git(source, "commit", "-qm", "first")
    commit = git(source, "rev-parse", "HEAD")
    clean, modified = f"1.2.3 (commit {commit[:12]})", f"1.2.3 (commit {commit[:12]}, modified)"
    assert generate(source, out) == clean
    assert f'.commit = "{commit}"' in out.read_text()

    written = out.stat().st_mtime_ns
    (source / "server.log").write_text("not a source file\n")
    assert generate(source, out) == clean
    assert out.stat().st_mtime_ns == written, "an unchanged output was rewritten, so every build would link again"

    (source / "b.cpp").write_text("int b;\n")
    assert generate(source, out) == modified
    (source / "b.cpp").unlink()
    (source / "a.cpp").write_text("int changed;\n")
    assert generate(source, out) == modified
    assert ".modified = true" in out.read_text()
    assert generate(source, out, {"PATH": str(scratch)}) == "1.2.3 (unknown commit)"  # git is not installed

    # An archive that is unpacked inside another repository names its own commit.
    git(source, "archive", "--prefix=vendored/", "-o", "archive.tar", "HEAD")
    shutil.unpack_archive(source / "archive.tar", source)
    git(source, "commit", "-qam", "second")
    assert generate(source / "vendored", out) == clean
    print("1 passed, 0 failed")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(Path(folder))
