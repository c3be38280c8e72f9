"""Run the linters and type checkers on every file that tests/lint/exempt.txt does not list.

Linters see source and tests. Type checkers see source only. `./dev lint` installs the tools
and calls this script.
"""
import argparse
import concurrent.futures
import os
import sys
from pathlib import Path

import clang_tidy
import script_tools
from changes import PASSED_COMMIT, affected_cpp_files
from files import PROJECT, Job, Language, LintError, Tree


def plan(tree: Tree, names: list[str]) -> list[Job]:
    """Return the jobs that check these files, the slow ones first."""
    def written_in(language: Language) -> list[str]:
        return [name for name in names if tree.language(name) is language]

    return [
        *clang_tidy.jobs(tree.root, written_in(Language.CPP)),
        *script_tools.python_jobs(tree.root, written_in(Language.PYTHON)),
        *script_tools.javascript_jobs(tree.root, written_in(Language.JAVASCRIPT)),
        *script_tools.shell_jobs(tree.root, written_in(Language.SHELL)),
        *script_tools.go_jobs(tree.root, written_in(Language.GO)),
    ]


def lint(tree: Tree, paths: list[Path], only_changed_cpp: bool) -> bool:
    """Print the findings for `paths`, or for the whole tree. Return whether there were none."""
    stale = tree.stale_exemptions()
    for message in stale:
        print(message)
    names = tree.new_files(paths)
    if only_changed_cpp:
        affected = affected_cpp_files(tree)
        names = [name for name in names if name in affected or tree.language(name) is not Language.CPP]
    jobs = plan(tree, names)
    failed: set[str] = {"exempt.txt"} if stale else set()
    workers = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
    with concurrent.futures.ThreadPoolExecutor(workers) as pool:
        for job, findings in zip(jobs, pool.map(lambda job: job.run(), jobs), strict=True):
            if findings:
                failed.add(job.tool)
                print(f"-- {job.tool}\n{findings.rstrip()}", flush=True)
    verdict = f"findings from {', '.join(sorted(failed))}" if failed else "no findings"
    print(f"lint: {len(names)} files checked, {verdict}")
    return not failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev lint", description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path, metavar="PATH",
                        help="files or directories to check (default: the whole repository)")
    parser.add_argument("--changed", action="store_true",
                        help=f"skip the C++ files that no change since the commit in {PASSED_COMMIT} affects")
    parser.add_argument("--root", type=Path, default=PROJECT, help="the repository to check (default: this one)")
    arguments = parser.parse_args()
    try:
        return 0 if lint(Tree(arguments.root.resolve()), arguments.paths, arguments.changed) else 1
    except LintError as error:
        print(f"lint: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
