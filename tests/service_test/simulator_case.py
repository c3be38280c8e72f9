"""The base of the tests that run perdure-sim. It takes the program's path from the first argument."""
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

SIMULATOR = pathlib.Path(sys.argv.pop(1)).resolve()
HERE = pathlib.Path(__file__).resolve().parent
SEEDS = os.environ.get("SEEDS", "4")
PROGRESS = re.compile(r"(?m)^(running without faults|\d+ of \d+ \w+, .*|seed \d+ failed; shrinking it)\n")


class SimulatorCase(unittest.TestCase):
    @classmethod
    def class_folder(cls):
        return pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="perdure-services-")))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="perdure-test-")))

    def expect(self, status, arguments, *patterns):
        done = subprocess.run([SIMULATOR, *shlex.split(arguments)], cwd=self.folder, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        output = PROGRESS.sub("", done.stdout)
        for pattern in patterns:
            self.assertRegex(output, pattern)
        return output

    def calls(self, *lines):
        (self.folder / "calls.txt").write_text("\n".join(lines))
        return "--calls calls.txt"

    def recording(self):
        [path] = self.folder.glob("fail-*.json")
        return path

    def results(self):
        return [json.loads(line) for line in (self.folder / "out.jsonl").read_text().splitlines()]
