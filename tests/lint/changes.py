"""Find the C++ files that need clang-tidy again since the commit of its last full run."""
import re
from pathlib import PurePosixPath

from files import EXEMPT_LIST, Language, Tree, execute, output_of

PASSED_COMMIT = "tests/lint/passed_commit.txt"
SETTINGS = {".clang-tidy", "tests/lint/clang_tidy.py", EXEMPT_LIST}
INCLUDE = re.compile(r'^\s*#\s*include [<"](.+)[">]', re.MULTILINE)


def affected_cpp_files(tree: Tree) -> set[str]:
    """Return those that have changed, or include one that has. Without that commit, return all."""
    everything = {name for name in tree.names if tree.language(name) is Language.CPP}
    commit = (tree.root / PASSED_COMMIT).read_text().splitlines()[-1]
    difference = execute(tree.root, "git", "diff", "--name-only", "--no-renames", "-z", commit, "--")
    if difference.returncode != 0:
        return everything
    untracked = output_of(tree.root, "git", "ls-files", "--others", "--exclude-standard", "-z")
    changed = set(filter(None, (difference.stdout + untracked).split("\0")))
    if changed & SETTINGS:
        return everything

    includers: dict[str, set[str]] = {}
    for name in everything:
        for included in INCLUDE.findall((tree.root / name).read_text(errors="replace")):
            includers.setdefault(included.rpartition("../")[2], set()).add(name)
    unread = list(changed)
    while unread:
        # An include names the end of a path, whichever directory the compiler searches.
        parts = PurePosixPath(unread.pop()).parts
        for start in range(len(parts)):
            found = includers.get("/".join(parts[start:]), set()) - changed
            changed |= found
            unread += found
    return changed & everything
