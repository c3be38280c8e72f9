"""A base for tests that run perdure-sim, whose path is the first argument of the test program."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SIMULATOR = str(Path(sys.argv.pop(1)).resolve())


class SimulatorTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def simulate(self, *words, status=0):
        done = subprocess.run([SIMULATOR, *map(str, words)], cwd=self.folder, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def first_token(self, output):
        return re.search(r"replay (S2-\S+)", output)[1]
