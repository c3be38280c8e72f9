"""What a user of the installed framework sees after each kind of mistake: mistakes.py BUILD_DIR"""
import platform
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUILD = Path(sys.argv.pop(1))
SOURCE = Path(__file__).resolve().parent / "mistakes"
HAS_POSIX = platform.machine() == "x86_64"


def place_of(mistake):
    lines = (SOURCE / "mistakes.cpp").read_text().splitlines()
    [number] = [number for number, line in enumerate(lines, 1) if line.endswith(f"// at: {mistake}")]
    return f"mistakes.cpp:{number}"


class Mistakes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="perdure-mistakes-")))
        for arguments in (("--install", BUILD, "--prefix", "prefix", "--component", "development"),
                          ("-S", SOURCE, "-B", ".", "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={cls.folder}/prefix"),
                          ("--build", ".")):
            subprocess.run(["cmake", *arguments], cwd=cls.folder, check=True,
                           stdout=subprocess.DEVNULL if arguments[0] == "--install" else None)

    def output(self, status, *command):
        done = subprocess.run(command, cwd=self.folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def find(self, program, scenario):
        """Returns the first line of the first failure, and its token."""
        output = self.output(1, program, "run", "--scenario", scenario, "--seeds", "50", "--fail-fast")
        return output.splitlines()[0], re.search(r"replay (\S+)", output)[1]

    def test_a_death_is_a_finding_that_shrinks(self):
        for scenario, check, words in (("overflow", "stack-overflow", "fiber 'greedy'"),
                                       ("mutex", "deadlock", "real lock"),
                                       ("assertion", "assertion", "!is_true"),
                                       ("exception", "exception", "std::invalid_argument: stoi"),
                                       ("segfault", "segfault", "address 0x0"),
                                       ("hang", "hang", "0.3 s"),
                                       ("exit", "exit", "exit()")):
            with self.subTest(scenario):
                line, token = self.find("./plain", scenario)
                for expected in (f"failed: {check} (", "n1.2, ", words, place_of(scenario)):
                    self.assertIn(expected, line)
                shrunk = self.output(0, "./plain", "shrink", token, "--out", "small.txtpb")
                self.assertRegex(shrunk, r"after: +1 scheduled fault,")
                self.assertIn(place_of(scenario), self.output(1, "./plain", "replay", "small.txtpb"))

    def test_correct_code_passes_and_each_seed_has_fresh_globals(self):
        for program in ("./plain", "./sanitized"):
            for scenario in ("large_stack", "guest")[:1 + HAS_POSIX]:
                self.output(0, program, "run", "--scenario", scenario, "--seeds", "20", "--rerun-one-in", "1")

    def test_a_sweep_works_beside_a_guest(self):
        scenario = "guest" if HAS_POSIX else "large_stack"
        self.assertIn("0 failed", self.output(0, "./plain", "sweep", "--scenario", scenario, "--seeds", "8"))

    def test_address_sanitizer_needs_only_the_users_target(self):
        for scenario in ("heap", "guest_heap")[:1 + HAS_POSIX]:
            line, _ = self.find("./sanitized", scenario)
            for expected in ("failed: sanitizer (", "n1.2, ", "heap-buffer-overflow", place_of("heap")):
                self.assertIn(expected, line)

    @unittest.skipUnless(HAS_POSIX, "needs x86-64")
    def test_undefined_behaviour_in_a_guest_is_a_finding(self):
        line, _ = self.find("./sanitized", "guest_undefined")
        self.assertIn("undefined behaviour: Signed integer overflow", line)
        self.assertIn(place_of("undefined"), line)

    def test_gdb_stops_at_the_death(self):
        for scenario in ("segfault", "guest_segfault")[:1 + HAS_POSIX]:
            _, token = self.find("./plain", scenario)
            output = self.output(0, "gdb", "-batch", "-ex", "handle SIGSYS nostop noprint", "-ex", "run",
                                 "-ex", "backtrace 1", "--args", "./plain", "replay", token)
            self.assertRegex(output, rf"(?s)SIGSEGV.*#0 .*{place_of('segfault')}")

    def test_a_swallowed_crash_is_a_hang(self):
        self.assertIn("failed: hang (", self.find("./plain", "swallow")[0])

    @unittest.skipUnless(HAS_POSIX, "needs x86-64")
    def test_gdb_follows_a_chosen_guest(self):
        _, token = self.find("./plain", "guest_segfault")
        token = token.replace("guest_segfault", "guest")
        output = self.output(0, "gdb", "-batch", "-ex", "handle SIGSYS nostop noprint", "-ex", "break write_address",
                             "-ex", "run", "--args", "./plain", "replay", token, "--debug", "n1.2")
        self.assertRegex(output, r"Breakpoint 1, .*write_address")
        self.assertIn("needs a debugger", self.output(64, "./plain", "replay", token, "--debug", "n1.2"))

    @unittest.skipUnless(HAS_POSIX, "needs x86-64")
    def test_a_program_that_always_fails_gets_a_warning(self):
        output = self.output(0, "./plain", "run", "--scenario", "guest_fails", "--seeds", "20")
        self.assertIn("programs on n1 exited with an error", output)

    def test_the_real_runner_reports_an_overflow(self):
        self.assertIn("fiber 'greedy' overflowed", self.output(-signal.SIGSEGV, "./plain", "real", "65536"))
        self.output(0, "./plain", "real", "200000")
        self.output(0, "./sanitized", "real", "200000")
        self.output(1, "./plain", "real", "1000")

    def test_a_history_without_a_result_is_reported(self):
        output = self.output(5, "./plain", "run", "--scenario", "never_succeeds", "--seeds", "5")
        self.assertIn("no operation of any history succeeded", output)

    def test_an_older_standard_gets_one_message(self):
        output = self.output(1, "c++", "-std=c++20", "-fsyntax-only", "-Iprefix/include/perdure",
                             SOURCE / "mistakes.cpp")
        errors = re.findall(r"error: (.*)", output)
        self.assertIn("need C++23", errors[0])
        self.assertEqual(errors[1:], ["compilation stops here: No such file or directory"])


if __name__ == "__main__":
    unittest.main()
