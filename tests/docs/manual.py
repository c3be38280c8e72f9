"""Reads the Markdown pages of the manual."""
import dataclasses
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Block:
    """A fenced code block. `line` is the number of its first line of content."""
    language: str
    text: str
    line: int


@dataclasses.dataclass(frozen=True)
class Step:
    """A command of a `console` block and the output printed below it."""
    command: str
    output: str
    line: int


def pages() -> list[pathlib.Path]:
    return [*sorted(ROOT.glob("*.md")), *sorted((ROOT / "docs").rglob("*.md"))]


def blocks(page: str) -> list[Block]:
    return [Block(found[1], found[2], page.count("\n", 0, found.start(2)) + 1)
            for found in FENCE.finditer(page)]


def prose(page: str) -> str:
    """The page with its code blocks blanked. Line numbers stay the same."""
    return FENCE.sub(lambda found: "\n" * found[0].count("\n"), page)


def steps(block: Block) -> list[Step]:
    """Splits a `console` block at its `$ ` prompts. A backslash continues a command."""
    if not block.text.startswith("$ "):
        raise ValueError(f"line {block.line}: a console block must start with '$ '")
    pattern = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
    return [Step(found[1], found[2], block.line + block.text.count("\n", 0, found.start()))
            for found in pattern.finditer(block.text)]


def matches(expected: str, actual: str) -> bool:
    """Compares output, ignoring the amount of white space. `…` stands for any text."""
    parts = [re.escape(" ".join(part.split())) for part in expected.split("…")]
    return re.fullmatch(".*?".join(parts), " ".join(actual.split())) is not None
