"""Builds the C++ examples of each earlier release against the installed package, and runs them.

    build_example.py CMAKE BUILD_DIR RELEASES_DIR [CXX_LAUNCHER]
"""
import pathlib
import shutil
import signal
import subprocess
import sys
import urllib.request


def run(*command, exit_code=0):
    words = [str(word) for word in command]
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == exit_code, f"{' '.join(words)}: exit {done.returncode}\n{done.stdout[-4000:]}"
    return done.stdout


def check_simulation(program):
    output = run(program, "run", "--seeds", 5)
    assert output.strip().endswith("5 passed, 0 failed"), output
    output = run(program, "run", "--scenario", "careless", "--seeds", 5, exit_code=1)
    assert "money-is-kept" in output, output


def check_handlers(program):
    with subprocess.Popen([program, "127.0.0.1:0"], stdout=subprocess.PIPE, text=True) as process:
        try:
            address = process.stdout.readline().split()[1]
            with urllib.request.urlopen(f"http://{address}/discover", timeout=20) as response:
                manifest = response.read().decode()
        finally:
            process.send_signal(signal.SIGTERM)
    assert '"name":"Account","ty":"VIRTUAL_OBJECT"' in manifest, manifest
    assert process.returncode == 0, f"{program} exited with {process.returncode}"


def main():
    cmake, build_dir, releases, *launcher = sys.argv[1:]
    # The paths are the same for every release and in every run, so that ccache recognises the files.
    scratch = pathlib.Path(build_dir) / "compat"
    shutil.rmtree(scratch, ignore_errors=True)
    prefix, project = scratch / "prefix", scratch / "project"
    run(cmake, "--install", build_dir, "--prefix", prefix, "--component", "development")
    examples = sorted(path.parent for path in pathlib.Path(releases).glob("*/*/CMakeLists.txt"))
    assert examples, f"no example in {releases}"
    for example in examples:
        print(example.relative_to(releases), flush=True)
        build = shutil.copytree(example, project) / "build"
        run(cmake, "-S", project, "-B", build, "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}",
            "-DCMAKE_CXX_FLAGS=-Wall -Wno-missing-field-initializers -Werror",
            *[f"-DCMAKE_CXX_COMPILER_LAUNCHER={word}" for word in launcher])
        run(cmake, "--build", build)
        if example.name == "replicated_register":
            run(build / "register_test")
        else:
            check_simulation(build / "bank_simulation")
            check_handlers(build / "bank")
        shutil.rmtree(project)
    shutil.rmtree(scratch)
    print(f"{len(examples)} passed, 0 failed")


if __name__ == "__main__":
    main()
