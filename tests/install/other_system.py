"""./dev takes its packages from apt where it can, or else from conda-forge, or says what is missing.

The package managers are scripts that record how they were called.
"""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ("bash", "cat", "cmp", "cp", "dirname", "env", "fold", "getconf", "grep", "mkdir", "sed", "true",
         "chmod", "rm")
RECENT = {"g++": "16.2.0", "cmake": "cmake version 4.10.1", "python3": "Python 3.15.1", "node": "v26.0.0"}


class Installation(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.bin = self.folder / "bin"
        self.bin.mkdir()
        for tool in TOOLS:
            (self.bin / tool).symlink_to(shutil.which(tool))
        shutil.copy(ROOT / "dev", self.folder)
        shutil.copytree(ROOT / "cmake/environment", self.folder / "cmake/environment")
        for tool, version in RECENT.items():
            self.script(tool, f"echo {version}")
        if os.geteuid() != 0:
            self.script("sudo", 'exec "$@"')

    def script(self, name, body):
        (self.bin / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.bin / name).chmod(0o755)

    def add_apt(self, lacks="nothing", old=None):
        self.script("dpkg-query", "exit 1")
        self.script("apt-get", f'''case "$*" in
            *--simulate*{lacks}*) exit 100 ;;
            *--simulate*) echo "Inst ccache (4.8)"; {f'echo "Inst {old} [1.0] (1.1)"' if old else ":"} ;;
            "install -y"*) echo "apt-get $*" >>calls ;;
        esac''')

    def add_micromamba(self):
        self.script("micromamba", 'echo "micromamba $*" >>calls; mkdir -p build/conda-forge/conda-meta')

    def dev(self, *arguments, status=0, **variables):
        done = subprocess.run([self.folder / "dev", *arguments], env={"PATH": self.bin, **variables},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done)
        self.assertNotIn("command not found", done.stderr)
        return done.stdout + done.stderr

    def calls(self):
        path = self.folder / "calls"
        return path.read_text().splitlines() if path.exists() else []

    def test_without_a_package_manager_it_lists_what_the_command_needs(self):
        for subcommand, needs_test_libraries in (("run", False), ("test", True)):
            output = self.dev(subcommand, status=69)
            for expected in ("no apt", "micromamba", "librocksdb-dev"):
                self.assertIn(expected, output)
            self.assertEqual("libgtest-dev" in output, needs_test_libraries, output)
        self.dev("install", INSTALL="no")

    def test_any_system_whose_apt_has_the_packages_uses_it(self):
        self.add_apt()
        self.add_micromamba()
        self.dev("install")
        [call] = self.calls()
        self.assertRegex(call, "^apt-get install .* librocksdb-dev ")

    def test_conda_forge_replaces_an_apt_that_lacks_a_library_and_is_installed_once(self):
        self.add_apt(lacks="libtomlplusplus-dev")
        self.add_micromamba()
        self.assertIn("apt does not offer libtomlplusplus-dev", self.dev("install"))
        self.dev("install")
        [call] = self.calls()
        self.assertRegex(call, "^micromamba create .* --override-channels --channel conda-forge ")
        with (self.folder / "cmake/environment/conda-forge.txt").open("a") as pins:
            pins.write("gdb\n")
        self.dev("install")
        self.assertEqual(len(self.calls()), 2)

    def test_an_old_or_missing_tool_is_named_with_its_version(self):
        self.add_apt()
        self.script("g++", "echo 12.2.0")
        self.script("python3", "echo Python 3.9.2")
        (self.bin / "node").unlink()
        output = self.dev("install", status=69)
        self.assertEqual([line.strip() for line in output.splitlines() if "or later" in line],
                         ["g++ 16 or later (found: 12.2)", "python3 3.15 or later (found: 3.9)",
                          "node 26 or later (found: none)"])
        self.assertIn("micromamba", output)
        self.dev("install", INSTALL="no")

    def test_only_the_old_tool_comes_from_conda_forge_and_only_once(self):
        self.add_apt()
        self.script("dpkg-query", "echo install ok installed")
        self.script("g++", "echo 12.2.0")
        self.script("micromamba", """[ "$1" = create ] || exit 0
            echo "micromamba $*" >>calls; mkdir -p "$5/bin"
            printf '#!/bin/sh\\necho 16.2.0' >"$5/bin/g++"; chmod +x "$5/bin/g++" """)
        self.dev("install")
        self.dev("install")
        [call] = self.calls()
        self.assertRegex(call, "^micromamba create .* --override-channels --channel conda-forge gxx>=16$")

    def test_a_tool_that_neither_has_is_named(self):
        self.add_micromamba()
        self.assertRegex(self.dev("install", "chromium", status=69), r"not found:\s+chromium\s+Install")

    def test_a_build_with_the_systems_compiler_is_not_mixed_with_conda_forge(self):
        self.add_micromamba()
        (self.folder / "build/release").mkdir(parents=True)
        (self.folder / "build/release/CMakeCache.txt").touch()
        self.assertIn("delete build/", self.dev("install", status=69, INSTALL="conda"))
        self.assertEqual(self.calls(), [])

    def test_only_ci_requires_the_s3_server(self):
        self.add_apt(lacks="ceph-mon")
        self.assertIn("apt does not offer ceph-mon", self.dev("install", "radosgw", status=69, STRICT="yes"))
        self.dev("install", "radosgw")

    def test_an_upgrade_that_a_missing_package_needs_is_named_and_can_be_refused(self):
        self.add_apt(old="libzstd1")
        self.assertIn("newer versions of: libzstd1\n", self.dev("install", status=69, UPGRADE="no"))
        self.assertEqual(self.calls(), [])
        self.assertIn("newer versions of: libzstd1\n", self.dev("install"))

    def test_packaging_upgrades_the_embedded_packages_only_on_request(self):
        self.add_apt(old="libc6")
        self.script("dpkg-query", "echo install ok installed")
        self.script("python3", f'[ "$1" != --version ] || echo {RECENT["python3"]}')
        self.assertIn("these are old: libc6\n", self.dev("package", "deb"))
        self.assertEqual(self.calls(), [])
        self.dev("package", "deb", UPGRADE="yes")
        [call] = self.calls()
        self.assertIn("--only-upgrade libc6-dev ", call)

    def test_an_unknown_way_is_refused(self):
        self.assertIn("INSTALL is 'yum'", self.dev("install", status=64, INSTALL="yum"))


if __name__ == "__main__":
    unittest.main()
