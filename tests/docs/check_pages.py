"""Checks the manual's links, wording and flags, and the commands that messages advise: check_pages.py BUILD_FOLDER"""
import functools
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator

import manual

INDEX = manual.ROOT / "docs" / "README.md"
GLOSSARY = manual.ROOT / "docs" / "glossary.md"
LINK = re.compile(r"\]\(([^)\s]+)\)")
# The words of older code, which the glossary translates. Those that are also everyday English
# (tell, hear, look, lives) cannot be checked by a search.
OLD_WORDS = re.compile(
    r"\b(?:rooms?|floors?|house|journeys?|life|la(?:id|ys?) down|plans?|heirs?|pulses?|lonely|patience"
    r"|questions?|askers?|verbs?|rots?|rotte[dn]|mend(?:s|ed)?|dirt|wish(?:es)?|misfortunes?|weathers?"
    r"|mishaps?|plant(?:s|ed)?|graft(?:s|ed)?|exams?|twins?|story|stories|moments?|tours?|tourists?"
    r"|sights?|rehearsals?|judge[sd]?|rarely|debts?|museum|whoever|somebody)\b", re.IGNORECASE)
IDENTIFIER = re.compile(r"`[^`]*`|\]\([^)]*\)|\S*\w[/.:]+\w\S*")
COMMAND = re.compile(r"(?<![\w./-])(perdure(?:-sim)?)((?: [a-z][a-z-]*)+)([^`|#;&\n]*)")
ADVISED_COMMAND = re.compile(r"^(?! *//).*['`](perdure(?:-sim)?(?: [a-z][a-z-]*){1,2})[ '`]", re.MULTILINE)

Finding = tuple[int, str]  # line number, message


def anchors(page: str) -> set[str]:
    """The anchors that GitHub gives to the headings."""
    titles = re.findall(r"^#+ (.*)$", manual.prose(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def broken_links(path: pathlib.Path, page: str) -> Iterator[Finding]:
    for number, line in enumerate(manual.prose(page).splitlines(), 1):
        for link in LINK.findall(line):
            if link.startswith("https://"):
                continue
            name, _, anchor = link.partition("#")
            target = path.parent / name if name else path
            if not target.exists():
                yield number, f"link to {link}: no such file"
            elif anchor and anchor not in anchors(target.read_text()):
                yield number, f"link to {link}: no such heading"


def old_words(page: str) -> Iterator[Finding]:
    for number, line in enumerate(page.splitlines(), 1):
        for word in OLD_WORDS.findall(IDENTIFIER.sub("", line)):
            yield number, f"'{word}': use the standard term from docs/glossary.md"


def unknown_flags(page: str, help_of: Callable[[tuple[str, ...]], str]) -> Iterator[Finding]:
    """Flags that the help of their subcommand does not list, also in examples that are not run."""
    joined = page.replace("\\\n", "\\\r")  # a continued command stays one match
    for found in COMMAND.finditer(joined):
        words = (found[1], *found[2].split())
        own_words = re.sub(r"""(?<=run )(["']).*?(\1|$)""", "", found[3])  # without the command of a service
        for flag in re.findall(r"(?<= )--[a-z][a-z0-9-]*", own_words):
            if not re.search(rf"{flag}(?![\w-])", help_of(words)):
                yield page.count("\n", 0, found.start()) + 1, f"{' '.join(words)} has no flag {flag}"


def unknown_advice(source: str, help_of: Callable[[tuple[str, ...]], str]) -> Iterator[Finding]:
    """Quoted commands, outside comments, with a subcommand that does not exist."""
    for found in ADVISED_COMMAND.finditer(source):
        words = tuple(found[1].split())
        for depth in range(1, len(words)):
            text = help_of(words[:depth])
            if "SUBCOMMAND" in text and not re.search(rf"^  {words[depth]}\s", text, re.MULTILINE):
                yield source.count("\n", 0, found.start()) + 1, f"there is no command '{found[1]}'"


def unlisted_pages() -> list[pathlib.Path]:
    links = LINK.findall(INDEX.read_text())
    listed = {(INDEX.parent / link.partition("#")[0]).resolve() for link in links}
    return [path for path in manual.pages() if path not in listed and path != INDEX]


def main() -> int:
    if len(sys.argv) != 2:
        sys.exit(__doc__)

    @functools.cache
    def help_of(words: tuple[str, ...]) -> str:
        return subprocess.run([pathlib.Path(sys.argv[1]) / words[0], *words[1:], "--help"],
                              capture_output=True, text=True, check=False).stdout

    problems = [f"{path}: not listed in docs/README.md" for path in unlisted_pages()]
    tests = manual.ROOT / "tests"
    paths = [*manual.pages(), *tests.glob("*/README.md"), *tests.glob("bench/*/README.md")]
    for path in paths:
        page = path.read_text()
        findings = list(broken_links(path, page))
        if path != GLOSSARY:
            findings += [*old_words(page), *unknown_flags(page, help_of)]
        problems += [f"{path}:{line}: {message}" for line, message in sorted(findings)]
    for path in (each for folder in ("engine", "net", "sim") for each in (manual.ROOT / folder).rglob("*.cpp")):
        problems += [f"{path}:{line}: {message}" for line, message in unknown_advice(path.read_text(), help_of)]
    print("\n".join(problems) or f"{len(paths)} pages checked")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
