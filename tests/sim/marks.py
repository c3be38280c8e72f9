"""Fails if the simulator or a scenario file waits for a mark that nothing emits.

Such a trigger never fires, and such a check never looks, although every seed passes.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
NAME = r'"([a-z_0-9]+(?:\.[a-z_0-9]+)+)"'
# Each of these ends where the name of a mark begins.
COMPARISONS = r'(?:\bhits\(|\bobserve_debug\(|(?:\.name|\bmark) [!=]= |\.(?:on_)?mark = )\s*'
LISTS = r'(?:all_triggers|crash_marks|\.marks) = [^;]*;'
EMITTERS = r'\b(?:event|count|tell_entries|failed|tell)\([^;]*;'


def texts(pattern: str, *folders: str) -> Iterator[tuple[Path, str]]:
    for folder in folders:
        for path in sorted((ROOT / folder).rglob(pattern)):
            yield path.relative_to(ROOT), path.read_text()


def names_in(statements: str, text: str) -> set[str]:
    return {name for statement in re.findall(statements, text) for name in re.findall(NAME, statement)}


def emitted() -> set[str]:
    names: set[str] = set()
    for pattern in ("*.cpp", "*.h"):
        for _, text in texts(pattern, "engine", "host", "sim"):
            names |= names_in(EMITTERS, text)
            names |= {"probe." + name for name in names_in(r"\bPROBE(?:_IF)?\([^;]*;", text)}
    return names


def awaited() -> Iterator[tuple[Path, str]]:
    for path, text in texts("*.cpp", "sim"):
        for name in {*re.findall(COMPARISONS + NAME, text), *names_in(LISTS, text)}:
            yield path, name
    for path, text in texts("*.txtpb", "scenarios"):
        for name in re.findall(r"\bmark: " + NAME, text):
            yield path, name


def main() -> int:
    known, uses = emitted(), list(awaited())
    wrong = sorted({f"{path}: nothing emits the mark '{name}'" for path, name in uses if name not in known})
    print("\n".join([*wrong, f"{len(uses) - len(wrong)} passed, {len(wrong)} failed"]))
    return 1 if wrong or not uses else 0


if __name__ == "__main__":
    sys.exit(main())
