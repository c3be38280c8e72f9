"""Try the artifacts in build/package as their users would. It needs root, for chroot and debootstrap.

    check.py CACHE_DIR [CHECK...]

The first run fills CACHE_DIR with three root file systems, four programs from conda-forge, and the first
release's Debian package, which it builds. Each check then runs in namespaces of its own, with no
network beyond the loopback interface.
"""
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import arm64
import containers
import packages
import tarball
from support import ROOT, Place, cache_packages_of_the_readme, run

CHECKS = {check.__name__: check for module in (tarball, packages, containers, arm64) for check in module.CHECKS}
FIRST_RELEASE = ROOT / "build/nightly/releases/82e8e19"
TOOLS = ("actionlint", "docker-compose", "seaweedfs=4.18", "syft")


def bootstrap(root, *options):
    run("debootstrap", "--variant=minbase", *options, root.name, root)


def build_first_release(package):
    """It compiles only on Debian 12. That root file system also gets the libraries that the package needs."""
    if not FIRST_RELEASE.exists():
        sys.exit(f"{FIRST_RELEASE} does not exist; ./dev nightly package checks the release out there")
    bookworm = package.with_name("bookworm")
    run("chroot", bookworm, "apt-get", "update")
    with tempfile.TemporaryDirectory(dir=package.parent) as builder:
        run("cp", "-a", f"{bookworm}/.", builder)
        run("chroot", builder, "apt-get", "install", "--yes", "file")  # CPack needs it, but that ./dev omits it.
        run("git", "clone", FIRST_RELEASE, f"{builder}/src")
        output = run("unshare", "--pid", "--kill-child", "--mount-proc", f"--root={builder}", "/src/dev", "package")
        shutil.copy(builder + output.splitlines()[-1], package)
    depends = run("dpkg-deb", "--field", package, "Depends").strip()
    run("chroot", bookworm, "apt-get", "satisfy", "--yes", "--no-install-recommends", depends)


def install_tools(prefix):
    if not shutil.which("micromamba"):
        sys.exit(f"micromamba is not installed; it is needed to get {', '.join(TOOLS)} from conda-forge")
    run("micromamba", "create", "--yes", "--prefix", prefix, "--channel", "conda-forge", *TOOLS)


def fill(cache):
    steps = {
        "tools": install_tools,
        "bullseye": lambda root: bootstrap(root, "--foreign"),
        "bookworm": bootstrap,
        "trixie": bootstrap,
        "first-release.deb": build_first_release,
    }
    for name, make in steps.items():
        if not (cache / f"{name}.done").exists():
            print(f"preparing {name}", flush=True)
            run("rm", "-rf", "--one-file-system", cache / name)
            make(cache / name)
            (cache / f"{name}.done").touch()
    run(ROOT / "tests/e2e/install")
    run(ROOT / "tests/sdks/build", "python")
    run(ROOT / "tests/lint/install")
    cache_packages_of_the_readme()


def run_isolated(name, cache):
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="perdure-artifact-") as scratch:
        os.chmod(scratch, 0o755)
        done = subprocess.run(["unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc", "timeout", "900",
                               sys.executable, __file__, "--isolated", name, scratch, cache],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode == 0:
        print(f"{name}: passed in {time.monotonic() - started:.0f} s", flush=True)
    else:
        print(f"{done.stdout[-8000:]}\n{name}: FAILED", flush=True)
    return done.returncode == 0


def main():
    match sys.argv[1:]:
        case ["--isolated", name, scratch, cache]:
            run("ip", "link", "set", "lo", "up")
            CHECKS[name](Place(Path(scratch), Path(cache)))
        case [cache, *names] if set(names) <= set(CHECKS) and os.geteuid() == 0:
            cache = Path(cache).resolve()
            cache.mkdir(parents=True, exist_ok=True)
            fill(cache)
            results = [run_isolated(name, cache) for name in names or CHECKS]
            print(f"{results.count(True)} passed, {results.count(False)} failed")
            sys.exit(not all(results))
        case _:
            sys.exit(f"{__doc__}\nThe checks are: {', '.join(CHECKS)}")


if __name__ == "__main__":
    main()
