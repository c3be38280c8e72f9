"""Check that something runs each test file: ctest, or a subcommand of ./dev such as `nightly`.

    registered.py CTEST BUILD_DIR

- A C++ file is compiled by some target, or belongs to a project that a test builds.
- A text fixture is a test of ctest.
- A script is named by a test's command, by ./dev, or by a script that runs. Importing a Python file counts
  only if that file is no test itself.

`self_test` runs first, and shows each rule an example that it must report.
"""
import ast
import fnmatch
import json
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Scripts that people run, and why no test does.
TOOLS = {
    "tests/compat/write_data.py",  # once for each release
    "tests/focus/learn.py",  # after a campaign; its test imports it
    "tests/plants/score.py",  # These two record the results of mutation testing.
    "tests/plants/table.py",
    "tests/s3/radosgw.py",  # gives any command a bucket; the tests import it
}
# A script builds these folders with a compiler call or a CMake project of their own.
OWN_BUILDS = ("tests/bench/side_by_side/*", "tests/compat/releases/*", "tests/install/*/*")
NODE_TESTS = ("*.test.ts", "*.test.mjs", "*.nightly.ts")


def is_script(name, text):
    return name.endswith(".py") or text.startswith("#!") or any(fnmatch.fnmatch(name, form) for form in NODE_TESTS)


def mentions(name, text):
    """Returns the words of a script's code that may name files, and the modules that it imports."""
    if name.endswith("/registered.py"):
        return [], []
    if not name.endswith(".py"):
        without_comments_and_variables = re.sub(r"(?m)^\s*(#|//).*|\$\w+/", "", text)
        return re.findall(r"[\w./-]+", without_comments_and_variables), []
    nodes = list(ast.walk(ast.parse(text)))
    docstrings = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
    strings = [node.value for node in nodes
               if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in docstrings]
    imported = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
    imported += [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
    return [word for string in strings for word in re.findall(r"[\w./*-]+", string)], imported


def unreached(scripts, commands):
    """`scripts` has the text of each script by its path. `commands` are the words of each test's command."""
    by_file_name = {}
    for name in scripts:
        by_file_name.setdefault(name.rpartition("/")[2], []).append(name)

    def named(word, by):
        """A bare file name means a file beside one of the paths `by`, or else any file of that name."""
        if word.startswith("tests/") and "*" in word:
            return fnmatch.filter(scripts, word)
        ends = [name for name in by_file_name.get(word.rpartition("/")[2], ())
                if f"/{name}".endswith(f"/{word}") or word.endswith(f"/{name}")]
        folders = {pathlib.PurePosixPath(path).parent for path in by}
        return [name for name in ends if pathlib.PurePosixPath(name).parent in folders] or ends

    todo = [(name, True) for words in commands for word in words for name in named(word, words)]
    run, imported = set(), set()
    while todo:
        name, is_run = todo.pop()
        is_known = name in run or name in imported
        (run if is_run else imported).add(name)
        if not is_known:
            words, modules = mentions(name, scripts[name])
            todo += [(other, True) for word in words for other in named(word, [name])]
            todo += [(other, False) for module in modules for other in named(f"{module}.py", [name])]
    is_test = {name for name, text in scripts.items() if name.endswith("_test.py") or '__name__ == "__main__"' in text}
    return sorted(scripts.keys() - run - (imported - is_test))


def compiled_files(build):
    files = set()
    for entry in json.loads((build / "compile_commands.json").read_text()):
        source = pathlib.Path(entry["file"])
        is_batch = source.parent.name == "Unity"
        files.update(re.findall(r'#include "(.+)"', source.read_text()) if is_batch else [str(source)])
    return files


def check_tree(ctest, build):
    def output_of(*command):
        return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout

    listed = output_of(ROOT / "cmake/environment/list_files", "--cached", "--others", "--exclude-standard",
                       "tests", "dev", "packaging/optimize.py").splitlines()
    names = [name for name in listed if (ROOT / name).is_file()]
    tests = json.loads(output_of(ctest, "--test-dir", build, "--show-only=json-v1"))["tests"]
    commands = [[word.removeprefix(f"{ROOT}/") for word in test.get("command", [])] for test in tests]
    arguments = {word for words in commands for word in words}
    compiled = compiled_files(build)
    for name in names:
        is_built_elsewhere = any(fnmatch.fnmatch(name, pattern) for pattern in OWN_BUILDS)
        if name.endswith(".cpp") and str(ROOT / name) not in compiled and not is_built_elsewhere:
            yield f"{name}: no target compiles it; add its folder to tests/CMakeLists.txt"
        if name.endswith(".txt") and name not in arguments and "\n----" in (ROOT / name).read_text():
            yield f"{name}: no test runs this fixture; put it in the folder of a NAME_script.cpp"
    texts = {name: (ROOT / name).read_text(errors="replace") for name in names}
    scripts = {name: text for name, text in texts.items() if is_script(name, text)}
    with_scripts = [words for words in commands if any(word in scripts for word in words)]
    for name in unreached(scripts, [*with_scripts, ["dev", *TOOLS]]):
        yield f"{name}: nothing runs it; add it to a CMakeLists.txt or to tests/nightly/parts.py"


def self_test():
    main_guard = 'if __name__ == "__main__": pass'
    scripts = {"t/a.py": '"""See c.py."""\nimport helper, d\nrun("t/b.py")', "t/b.py": main_guard, "t/c.py": "",
               "t/d.py": main_guard, "t/helper.py": "", "u/run": "#!/bin/sh\n# y.test.ts\nnode *.test.ts",
               "u/x.test.ts": "", "u/y.test.ts": "", "v/x.test.ts": ""}
    found = unreached(scripts, [["t/a.py"], ["u/run", "x.test.ts"]])
    assert found == ["t/c.py", "t/d.py", "u/y.test.ts", "v/x.test.ts"], found


if __name__ == "__main__":
    self_test()
    wrong = list(check_tree(sys.argv[1], pathlib.Path(sys.argv[2])))
    print("\n".join(wrong) or "registered: something runs every test file")
    sys.exit(bool(wrong))
