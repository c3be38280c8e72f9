"""Build and run examples/own_simulation outside the checkout, with FetchContent of the last commit.

    fetch_content.py [CMAKE_ARGUMENT...]
"""
import os
import shutil
import sys
import tempfile
from pathlib import Path

from installed import run, the_handlers_are_served, the_simulation_runs

ROOT = Path(__file__).resolve().parents[2]

with tempfile.TemporaryDirectory() as folder:
    project, build = Path(folder, "project"), Path(folder, "build")
    shutil.copytree(ROOT / "tests/install/fetched", project)
    shutil.copytree(ROOT / "examples/own_simulation", project / "bank")
    shutil.copy(ROOT / "tests/install/moved_names/dialect.cpp", project)
    commit = run("git", "-C", ROOT, "rev-parse", "HEAD").strip()
    run("cmake", "-S", project, "-B", build, "-G", "Ninja", f"-DPERDURE_URL={ROOT.as_uri()}",
        f"-DPERDURE_COMMIT={commit}", "-DEXAMPLE=bank", "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON", *sys.argv[1:])
    run("cmake", "--build", build, "-j", os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", 1))
    assert not list(build.glob("_deps/perdure-build/perdure*")), "Perdure's own programs were built"
    assert f"(commit {commit[:12]})" in run(build / "example/bank_simulation", "--version")
    run(build / "dialect")
    the_simulation_runs(build / "example")
    the_handlers_are_served(build / "example")
print("1 passed, 0 failed")
