"""The Debian package: what is in it, what it wants, and that its server serves as its unit starts it.

    debian_package.py BUILD_DIR
"""
import gzip
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request


def run(*command, **options):
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def is_started_again(root):
    """For as long as it takes, when another start may help: systemd gives up after five quick ones."""
    unit = (root / "lib/systemd/system/perdure.service").read_text()
    head, service = unit.split("[Service]")
    assert "\nStartLimitIntervalSec=0\n" in head, unit
    for line in ("Restart=on-failure", "RestartSec=2", "RestartPreventExitStatus=64 65"):
        assert f"\n{line}\n" in service, line


def serves(root, scratch):
    """By its own unit and settings, with other addresses and another folder."""
    unit = (root / "lib/systemd/system/perdure.service").read_text()
    command = re.search(r"^ExecStart=(.*)$", unit, re.M)[1].split()
    assert (root / command[0].lstrip("/")).is_file(), command
    command = [str(root / word.lstrip("/")) if word.startswith("/") else word for word in command]
    environment = os.environ | {f"PERDURE_{name}": "127.0.0.1:0" for name in ("INGRESS", "ADMIN", "NODE")}
    environment["PERDURE_DATA_DIR"] = str(scratch / "data")
    process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True)
    try:
        ready = process.stdout.readline()
        ingress = re.search(r"ingress=(\S+)", ready)[1]
        with urllib.request.urlopen(f"http://{ingress}/restate/health", timeout=20) as answer:
            assert answer.status == 200
    finally:
        process.terminate()
    assert process.wait(timeout=60) == 0


def documents_its_programs(root):
    """Every flag in a command's help is on its man page, and bash completes it."""
    for command in ("perdure serve", "perdure cluster metadata put", "perdure-sim run"):
        program, *subcommands = command.split()
        flags = set(re.findall(r"^  (?:-h, ?)?(--[\w-]+)", run(root / "usr/bin" / program, *subcommands, "--help"), re.M))
        page = gzip.decompress((root / f"usr/share/man/man1/{command.replace(' ', '-')}.1.gz").read_bytes()).decode()
        assert len(flags) > 3 and flags <= set(re.findall(r"--[\w-]+", page.replace("\\-", "-"))), command
        assert flags <= set(bash_completions(root, f"{command} --")), command
    assert bash_completions(root, "perdure clu") == ["cluster"]
    assert bash_completions(root, "perdure cluster metadata g") == ["get"]
    assert bash_completions(root, "perdure serve --log-format ") == ["pretty", "json"]


def bash_completions(root, line):
    script = """source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
                "_${1//-/_}" "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[@]}" """
    words = line.split(" ")
    return run("bash", "-c", script, root / "usr/share/bash-completion/completions" / words[0], *words).split()


def main():
    cache = pathlib.Path(sys.argv[1], "CMakeCache.txt").read_text()
    if not shutil.which("dpkg-shlibdeps") or not re.search(r"^fmt_DIR:PATH=/usr/", cache, re.M):
        print("skipped: the Debian package needs dpkg's tools, and a build with the system's libraries")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as folder:
        scratch = pathlib.Path(folder)
        run("cpack", "-B", scratch / "packages", cwd=sys.argv[1])
        packages = list((scratch / "packages").glob("*.deb"))
        assert len(packages) == 1, packages
        wanted = run("dpkg-deb", "--field", packages[0], "Depends")
        assert "librocksdb" in wanted and "libssl" in wanted, wanted
        assert "/etc/perdure/perdure.toml" in run("dpkg-deb", "--info", packages[0], "conffiles")
        run("dpkg-deb", "--extract", packages[0], scratch / "root")
        for program in ("perdure", "perdure-sim"):  # Debian's own runtime is too old.
            assert f"libstdc++.so.6 => {scratch}/root/" in run("ldd", scratch / "root/usr/bin" / program), program
        is_started_again(scratch / "root")
        serves(scratch / "root", scratch)
        documents_its_programs(scratch / "root")
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
