"""Check that every linter and type checker reports an error in a new file, and not in an exempt one."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

LINT = Path(__file__).with_name("lint.py")

CMAKE = """cmake_minimum_required(VERSION 4.4)
project(sample LANGUAGES CXX)
add_library(sample STATIC src/clean.cpp)
target_compile_options(sample PRIVATE -iquote ${CMAKE_SOURCE_DIR})
target_compile_definitions(sample PRIVATE FROM_THE_BUILD=1)
"""
BAD_HEADER = "#pragma once\ninline int* nothing() { return 0; }\n"
NULL_DEREFERENCE = "int crash() {\n  int* p = nullptr;\n  return *p;\n}\n"
PYTHON_TYPE_ERROR = 'count: int = "one"\n'
TYPESCRIPT_TYPE_ERROR = "export const count: number = 'one';\n"

# (tool, file, text, what the tool must say)
ERRORS = [
    ("clang-tidy", "src/source.cpp", "double half(int n) { return 1.0 * (n / 2); }\n", "bugprone-integer-division"),
    ("clang-tidy", "src/analyzed.cpp", NULL_DEREFERENCE, "clang-analyzer-core.NullDereference"),
    ("clang-tidy", "src/header.h", BAD_HEADER, "modernize-use-nullptr"),
    ("clang-tidy", "tests/unit_test.cpp", "int* none = 0;\n", "modernize-use-nullptr"),
    ("ruff", "src/unused.py", "import os\n", "F401"),
    ("ruff", "src/command", "#!/usr/bin/env python3\nimport os\n", "F401"),
    ("ruff", "tests/unused_test.py", "import os\n", "F401"),
    ("mypy", "src/mistyped.py", PYTHON_TYPE_ERROR, "[assignment]"),
    ("mypy", "tests/nightly/untyped.py", "def same(x):\n    return x\n", "[no-untyped-def]"),
    ("eslint", "src/unused.js", "const unused = 1;\n", "no-unused-vars"),
    ("eslint", "tests/any.test.ts", "export const x: any = 1;\n", "no-explicit-any"),
    ("tsc", "src/mistyped.ts", TYPESCRIPT_TYPE_ERROR, "TS2322"),
    ("tsc", "src/wrong_call.js", "export const n = Math.abs('one');\n", "TS2345"),
    ("go", "src/loop/loop.go", "package loop\n\nfunc same(x int) { x = x }\n", "self-assignment"),
    ("go", "src/wide/wide.go", "package   wide\n", "+package wide"),
    ("shellcheck", "src/unquoted.sh", "#!/bin/sh\nls $1\n", "SC2086"),
    ("shellcheck", "tests/run", "#!/usr/bin/env bash\nls $1\n", "SC2086"),
]


class LintTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "--quiet", self.root], check=True)
        self.write({"CMakeLists.txt": CMAKE, ".gitignore": "/build/\n", "go.mod": "module linted\n\ngo 1.27.0\n",
                    "src/clean.cpp": "int one() { return FROM_THE_BUILD; }\n"})
        self.exempt()

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def exempt(self, *names):
        self.write({"tests/lint/exempt.txt": "".join(f"{name}\n" for name in names)})

    def lint(self, status, *paths):
        done = subprocess.run([sys.executable, LINT, "--root", self.root, *paths],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_each_tool_fails_the_run_on_a_new_file(self):
        self.write({name: text for _, name, text, _ in ERRORS})
        for tool, name, _, expected in ERRORS:
            with self.subTest(name):
                output = self.lint(1, name)
                self.assertIn(expected, output)
                self.assertIn(name, output)
                self.assertTrue(output.endswith(f"1 files checked, findings from {tool}\n"), output)

    def test_a_run_without_paths_reports_every_error(self):
        self.write({name: text for _, name, text, _ in ERRORS})
        output = self.lint(1)
        for _, name, _, expected in ERRORS:
            self.assertIn(name, output)
            self.assertIn(expected, output)

    def test_exempt_files_are_ignored(self):
        self.write({name: text for _, name, text, _ in ERRORS})
        self.exempt(*(name for _, name, _, _ in ERRORS))
        self.assertIn("1 files checked, no findings", self.lint(0))

    def test_exempt_files_are_ignored_when_a_new_file_imports_them(self):
        old = {"src/old.h": BAD_HEADER + "inline int load(const int* p) { return *p; }\n",
               "src/old.py": PYTHON_TYPE_ERROR, "src/old.ts": TYPESCRIPT_TYPE_ERROR}
        self.write(old)
        self.exempt(*old)
        self.write({"src/new.cpp": '#include "src/old.h"\nint value() { return load(nullptr); }\n',
                    "src/new.py": "import old\n\nprint(old.count)\n",
                    "src/new.ts": "import { count } from './old.ts';\nconsole.log(count);\n"})
        self.assertIn("4 files checked, no findings", self.lint(0))

    def test_tests_are_not_type_checked(self):
        self.write({"tests/helper.py": PYTHON_TYPE_ERROR, "tests/lint/tool_test.py": PYTHON_TYPE_ERROR,
                    "tests/helper.ts": TYPESCRIPT_TYPE_ERROR, "ui/page.test.ts": TYPESCRIPT_TYPE_ERROR})
        self.assertIn("5 files checked, no findings", self.lint(0))

    def test_an_exemption_for_a_missing_file_is_an_error(self):
        self.exempt("src/clean.cpp", "src/gone.cpp")
        self.assertIn("exempt.txt:2: src/gone.cpp does not exist", self.lint(1))

    def test_an_unknown_path_is_an_error(self):
        self.assertIn("src/typo.cpp is not a file", self.lint(2, "src/typo.cpp"))

    def test_files_of_one_batch_may_use_the_same_local_name(self):
        self.write({f"src/{name}.cpp": f"static int local = 1;\nint {name}() {{ return local; }}\n" for name in "ab"})
        self.assertIn("3 files checked, no findings", self.lint(0))

    def test_a_passed_file_is_checked_again_when_an_included_header_changes(self):
        self.write({"src/old.h": "using Number = double;\n",
                    "src/new.cpp": '#include "src/old.h"\ndouble half(Number n) { return 1.0 * (n / 2); }\n'})
        self.exempt("src/old.h")
        self.lint(0)
        self.write({"src/old.h": "using Number = int;\n"})
        self.assertIn("bugprone-integer-division", self.lint(1))

    def commit_as_passed(self):
        git = ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run([*git, "add", "."], check=True)
        subprocess.run([*git, "commit", "--quiet", "--message", "passed"], check=True)
        self.write({"tests/lint/passed_commit.txt": subprocess.check_output([*git, "rev-parse", "HEAD"], text=True)})

    def test_changed_checks_new_files_and_all_that_include_a_changed_header(self):
        self.write({"src/number.h": "using Number = double;\n", "src/between.h": '#include "number.h"\n',
                    "src/user.cpp": '#include "src/between.h"\ndouble half(Number n) { return 1.0 * (n / 2); }\n'})
        self.commit_as_passed()
        self.assertIn("0 files checked", self.lint(0, "--changed"))
        self.write({"src/number.h": "using Number = int;\n", "src/header.h": BAD_HEADER})
        output = self.lint(1, "--changed")
        for expected in ("bugprone-integer-division", "modernize-use-nullptr", "4 files checked"):
            self.assertIn(expected, output)

    def test_changed_checks_everything_after_a_change_of_settings_or_without_the_commit(self):
        self.write({"src/header.h": BAD_HEADER})
        self.exempt("src/header.h")
        self.commit_as_passed()
        self.exempt()
        self.assertIn("modernize-use-nullptr", self.lint(1, "--changed"))
        self.commit_as_passed()
        self.write({"tests/lint/passed_commit.txt": "1" * 40})
        self.assertIn("modernize-use-nullptr", self.lint(1, "--changed"))

    def test_a_file_that_does_not_compile_is_an_error(self):
        self.write({"src/old.h": "not C++\n", "src/new.cpp": '#include "src/old.h"\n'})
        self.exempt("src/old.h")
        self.assertIn("clang-diagnostic-error", self.lint(1))


if __name__ == "__main__":
    unittest.main()
