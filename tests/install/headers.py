"""Check cmake/installed_headers.txt: installed headers include only installed ones, and each new one has a reason.

`self_test` runs first, and shows each rule an example that it must report.
"""
import hashlib
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Of the paths that release 0.2.0 installed from the tree or through compat/moved_headers.txt.
RELEASED_HEADERS_SHA256 = "2aee31b99d05d1c6116eda46df81fddaf889e07883d9b68c9b28535001ef19bc"


def problems(listed, includes):
    """`listed` has the reason of each installed header, and `includes` the project headers that it includes."""
    for header, reason in listed.items():
        for included in includes[header]:
            if included not in listed:
                yield f"{header} is installed and includes {included}, which is not: add it, or move the include"
        includer = reason.removeprefix("included by ")
        if reason not in ("", "supported API") and header not in includes.get(includer, ()):
            yield f"{header}: '{reason}' does not hold; write 'supported API' or 'included by' an installed header"


def read_tree():
    listed, includes = {}, {}
    for line in (ROOT / "cmake/installed_headers.txt").read_text().splitlines():
        header, _, reason = (part.strip() for part in line.partition("#"))
        if header:
            listed[header] = reason
            includes[header] = re.findall(r'^#include "(.+)"', (ROOT / header).read_text(), re.MULTILINE)
    for line in (ROOT / "compat/moved_headers.txt").read_text().splitlines():
        if re.fullmatch(r"\S+\.h", line):
            listed.setdefault(line, "")
            forwarded = includes.setdefault(line, [])
        elif line.startswith("  include "):
            forwarded.append(line.split()[1])
    # These are installed as whole folders.
    provided = {path.relative_to(ROOT / "compat/include").as_posix() for path in (ROOT / "compat/include").rglob("*.h")}
    return listed, {header: [name for name in names if name not in provided and not name.endswith(".pb.h")]
                    for header, names in includes.items()}


def self_test():
    assert not list(problems({"a.h": "", "b.h": "included by a.h"}, {"a.h": ["b.h"], "b.h": []}))
    assert len(list(problems({"a.h": ""}, {"a.h": ["b.h"]}))) == 1
    assert len(list(problems({"a.h": "", "b.h": "included by a.h"}, {"a.h": [], "b.h": []}))) == 1


def main():
    self_test()
    listed, includes = read_tree()
    wrong = list(problems(listed, includes))
    released = hashlib.sha256("\n".join(sorted(header for header, reason in listed.items() if not reason)).encode())
    if released.hexdigest() != RELEASED_HEADERS_SHA256:
        wrong.append("the headers without a reason are not those of release 0.2.0: give a new header its reason, "
                     "and list one that has moved in compat/moved_headers.txt")
    print("\n".join(wrong) or f"headers: {len(listed)} are installed")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
