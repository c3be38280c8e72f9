"""Writes a random sample of mutants of the engine, for `perdure-sim mutate --mutants FOLDER`.

A mutant negates a condition, shifts a bound by one, or drops a statement. Every such place in the
modules is equally likely. The patterns rely on the source being formatted by clang-format.
"""
import argparse
import dataclasses
import json
import random
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The modules in which a bug can lose, repeat or hold up acknowledged work.
MODULES = ("backup", "cluster", "flow", "invoker", "jobs", "kafka", "log", "membership", "metadata", "migration",
           "node", "processor", "raft", "reads", "replica", "reshard", "rocks", "routing", "rpc", "schedule", "scrub",
           "tables", "wal")

COMMENT_OR_LITERAL = re.compile(r"""//.*|R"\((?s:.*?)\)"|"(?:\\.|[^"\\])*"|(?<!\w)'(?:\\.|[^'\\])*'""")
# A change to these has no effect on what a correct server does.
NO_BEHAVIOUR = re.compile(r"\b(CHECK|IMPLIES|PROBE|PROBE_IF|UNREACHABLE|static_assert|constexpr|template)\b"
                          r"|\btrace_?(\.|->)(event|count|took|wants|rarely)\(|\.reserve\(|\bdelay_point\(")
CHECKING_FUNCTION = re.compile(r"^\S.*::check_(invariants|\w*against)\((?s:.*?)^}", re.MULTILINE)
STATEMENT = re.compile(r"^ +[^\s}](?s:.*?)[;{}] *$", re.MULTILINE)  # or the head of a block
DROPPABLE = re.compile(r"(if|for) \(|\+\+|--|\(void\)|[\w.:>*\[\]-]+(\(| [-+|]?= )")
SHIFTED = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}


@dataclasses.dataclass(frozen=True)
class Change:
    operator: str
    begin: int
    end: int
    new: str


def blank(match: re.Match[str]) -> str:
    return re.sub(r".", " ", match[0])


def end_of_parentheses(code: str, opening: int) -> int:
    depth = 0
    for at in range(opening, len(code)):
        depth += {"(": 1, ")": -1}.get(code[at], 0)
        if depth == 0:
            return at
    raise ValueError(f"unbalanced parentheses at byte {opening}")


def changes_in(text: str) -> Iterator[Change]:
    code = CHECKING_FUNCTION.sub(blank, COMMENT_OR_LITERAL.sub(blank, text))  # has the same offsets
    for statement in STATEMENT.finditer(code):
        words = statement[0].strip()
        if NO_BEHAVIOUR.search(words):
            continue
        begin = code.index(words, statement.start())
        end = begin + len(words)
        if words.startswith("if ("):
            inside = slice(begin + len("if ("), end_of_parentheses(code, begin + len("if ")))
            if not re.search(r";| =\s", code[inside]):
                yield Change("negate", inside.start, inside.stop, f"!({text[inside]})")
        for bound in re.finditer(r"(?<= )[<>]=?(?=\s)", words):
            yield Change("shift", begin + bound.start(), begin + bound.end(), SHIFTED[bound[0]])
        is_whole = words.endswith(";") and all(words.count(a) == words.count(b) for a, b in ("()", "{}"))
        declares = words.startswith("TRY(") or words.endswith(("= delete;", "= default;"))
        if is_whole and DROPPABLE.match(words) and not declares:
            yield Change("drop", begin, end, "(void)0;")


def mutant_text(name: str, file: str, text: str, change: Change) -> str:
    begin, end = text.rfind("\n", 0, change.begin), text.index("\n", change.end)
    while text.count(text[begin:end]) > 1:  # The old text must be unique.
        begin = max(0, text.rfind("\n", 0, begin))
    old, new = (json.dumps(each, ensure_ascii=False)
                for each in (text[begin:end], text[begin:change.begin] + change.new + text[change.end:end]))
    line = text.count("\n", 0, change.begin) + 1
    return (f'id: "{name}"  class: MEDIUM  kind: STMT\ndescription: "{change.operator} at {file}:{line}"\n'
            f'edit {{\n  file: "{file}"\n  old: {old}\n  new: {new}\n}}\n')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where to write them; it must not exist")
    parser.add_argument("--count", type=int, default=100)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--modules", nargs="+", default=MODULES, metavar="MODULE", help="folders of engine/",
                        choices=sorted(path.name for path in (ROOT / "engine").iterdir()))
    arguments = parser.parse_args()
    texts = {str(path.relative_to(ROOT)): path.read_text()
             for module in arguments.modules for path in sorted(ROOT.glob(f"engine/{module}/**/*.cpp"))}
    places = [(file, change) for file, text in texts.items() for change in changes_in(text)]
    if not 0 < arguments.count <= len(places):
        parser.error(f"--count must be between 1 and {len(places)}, the number of places")
    if arguments.folder.exists():
        parser.error(f"{arguments.folder} exists already")
    arguments.folder.mkdir(parents=True)
    for number, (file, change) in enumerate(random.Random(arguments.seed).sample(places, arguments.count), 1):
        name = f"G{number:03}"
        (arguments.folder / f"{name}.txtpb").write_text(mutant_text(name, file, texts[file], change))
    print(f"wrote {arguments.count} of {len(places)} possible mutants to {arguments.folder}")


if __name__ == "__main__":
    main()
