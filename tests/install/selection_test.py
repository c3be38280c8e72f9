"""What `./dev test` installs, builds and runs: selection_test.py BUILD_DIR"""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "cmake/environment"))
import select_tests

BUILD = Path(sys.argv.pop(1))


def plan(*arguments):
    return select_tests.plan(BUILD, list(arguments))


class Selection(unittest.TestCase):
    def names(self, *arguments):
        """The tests that ctest itself finds. In a folder of its own, it leaves the log of this run alone."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")')
        listing = subprocess.check_output(["ctest", "-N", *arguments], cwd=folder, text=True)
        return {name for name in re.findall(r"Test +#\d+: (.+)", listing) if not name.endswith("_NOT_BUILT")}

    def test_all_loses_no_test(self):
        everything = plan("--all")
        self.assertEqual(self.names(*everything["ctest_arguments"]), self.names())
        self.assertLessEqual(self.names(), select_tests.matching_tests(BUILD, []).keys())
        self.assertEqual((everything["targets"], everything["tools"]), (["all"], ["go", "python", "s3", "typescript"]))

    def test_unit_tests_are_known_without_asking_their_programs(self):
        declared = select_tests.declarations(BUILD)
        self.assertNotRegex(declared, r"(?m)^include\(")
        self.assertIn("tests/net/Help.FitsInOneHundredColumns", declared)

    def test_the_everyday_suite_needs_one_sdk(self):
        everyday = plan("-E", "e2e/query")
        self.assertEqual(everyday["tools"], ["typescript"])
        self.assertLessEqual({"perdure", "perdure-sim", "tests/tests_engine_log"}, set(everyday["targets"]))
        some = {"cluster/cluster", "e2e/features", "e2e/query", "s3/radosgw"}
        self.assertEqual(self.names(*everyday["ctest_arguments"]) & some, {"cluster/cluster", "e2e/features"})

    def test_a_pattern_needs_only_what_it_matches(self):
        for pattern, targets, tools in (("gate/layers", [], []), ("e2e/sdk_go", ["perdure"], ["go"]),
                                        ("Help.FitsInOneHundredColumns", ["tests/tests_net"], []),
                                        ("log/sequencer/", ["tests/tests_engine_log_sequencer_script"], []),
                                        ("^s3/", ["tests/s3_contract"], ["s3"])):
            selected = plan("-R", pattern)
            self.assertEqual((selected["targets"], selected["tools"]), (targets, tools))
        self.assertIn("tests/net/Help.FitsInOneHundredColumns", select_tests.unit_test_names("tests/net"))

    def test_a_mistake_builds_nothing(self):
        for arguments in (["-R", "no such test"], ["engine/log"], ["--al"], ["-R", "--all"]):
            self.assertRaises(SystemExit, plan, *arguments)


if __name__ == "__main__":
    unittest.main()
