"""./dev fits its jobs to the machine and to its cgroup, and finds its files without .git."""
import subprocess
import tempfile
import unittest
from pathlib import Path

ENVIRONMENT = Path(__file__).resolve().parents[2] / "cmake/environment"
GIB = 1 << 30


class Limits(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(f"{text}\n")

    def jobs(self, files):
        """Returns the usable cores and the compilers of a machine with 16 cores."""
        self.write(files)
        script = 'source "$0"; cores=$(usable_cores "$1" 16); echo "$cores" "$(compilers_that_fit "$1" "$cores")"'
        return subprocess.check_output(["bash", "-euo", "pipefail", "-c", script, ENVIRONMENT / "jobs.sh", self.root],
                                       text=True, stderr=subprocess.STDOUT).strip()

    def test_free_memory_limits_the_compilers_but_leaves_one(self):
        self.assertEqual(self.jobs({}), "16 16")
        self.assertEqual(self.jobs({"proc/meminfo": "MemFree: 1 kB\nMemAvailable:    8000000 kB"}), "16 5")
        self.assertEqual(self.jobs({"proc/meminfo": "MemAvailable: 1000 kB"}), "16 1")

    def test_the_limits_of_an_ancestor_count_in_version_2(self):
        self.assertEqual(self.jobs({"proc/self/cgroup": "0::/a/b", "sys/fs/cgroup/a/b/cpu.max": "max 100000",
                                    "sys/fs/cgroup/a/b/memory.max": "max"}), "16 16")
        self.assertEqual(self.jobs({"sys/fs/cgroup/a/cpu.max": "350000 100000"}), "4 4")
        self.assertEqual(self.jobs({"sys/fs/cgroup/memory.max": 6 * GIB,
                                    "sys/fs/cgroup/memory.stat": f"anon {2 * GIB}\nfile {4 * GIB}"}), "4 2")
        self.assertEqual(self.jobs({"proc/self/cgroup": "0::/"}), "16 2")

    def test_version_1(self):
        cpu, memory = "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_", "sys/fs/cgroup/memory/memory.limit_in_bytes"
        self.assertEqual(self.jobs({"proc/self/cgroup": "4:memory:/docker/1\n3:cpu,cpuacct:/docker/1",
                                    f"{cpu}quota_us": -1, f"{cpu}period_us": 100000, memory: 2**63 - 4096}), "16 16")
        self.assertEqual(self.jobs({f"{cpu}quota_us": 300000, memory: 4 * GIB}), "3 2")

    def test_an_archive_lists_what_is_not_ignored(self):
        self.write({".gitignore": "/build/", "build/a.cpp": "", "net/b.cpp": "", "net/c.md": ""})
        listed = subprocess.check_output([ENVIRONMENT / "list_files", "*.cpp"], cwd=self.root, text=True)
        self.assertEqual(listed, "net/b.cpp\n")
        self.assertFalse((self.root / ".git").exists())


if __name__ == "__main__":
    unittest.main()
