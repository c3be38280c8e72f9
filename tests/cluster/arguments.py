"""The rules for values, on every flag that a program's help lists: arguments.py PROGRAM

Each command line ends in an unknown flag, so that no subcommand runs if a rule is broken.
"""
import os
import re
import subprocess
import sys
from collections.abc import Iterator

from claims import run

Claims = Iterator[tuple[str, bool]]
FREE_TEXT = {"BODY", "COMMAND", "HEADER", "QUERY", "REQUEST", "SQL", "TEXT"}
VARIABLES = ("${VOLUME}/x", "a/$VOLUME", "$(VOLUME)", "%VOLUME%/x", "{{volume}}", "`pwd`")


def refusal(command: list[str], *words: str, **variables: str) -> str:
    done = subprocess.run([*command, *words, "--unknown"], capture_output=True, text=True, env=os.environ | variables,
                          check=False)
    return done.stderr if done.returncode == 64 else f"exit code {done.returncode}"


def pages(command: list[str]) -> Iterator[tuple[list[str], str]]:
    page = subprocess.check_output([*command, "--help"], text=True)
    yield command, page
    for name in entries(page, "Subcommands"):
        yield from pages([*command, name])


def entries(page: str, heading: str) -> list[str]:
    section = re.search(rf"^(?:{heading}):\n(.*?)\n\n", page, re.M | re.S | re.I)
    return re.findall(r"^  ([\w-]+)", section[1], re.M) if section else []


def every_flag(program: str, _: str) -> Claims:
    count = 0
    for command, page in pages([program]):
        flags = re.findall(r"^ {2,10}(?:-\w, *)?(--[\w-]+)(?: ([A-Z](?![a-z])[\w|,]*|\w+\|\S+))?", page, re.M)
        for flag, placeholder in flags:
            if placeholder in ("", "true|false"):
                continue
            count += 1
            other = flags[count % len(flags)][0]
            disguised = ("-h", "--dryrun", other[1:], f"{other}=1", f"\N{EM DASH}{other[2:]}", "--")
            variants = [[flag, word] for word in disguised] + [[f"{flag}=", other]]
            variants += [[flag, ""]] if placeholder == "N" else []
            for words in ([flag, other], variants[count % len(variants)]):
                said = refusal(command, *words)
                yield f"{command} {words} lacks a value: {said}", f"{flag} needs a value" in said
            if count % 10 == 0:
                yield f"{command} takes {flag}={other}", "needs a value" not in refusal(command, f"{flag}={other}")
            said = refusal(command, flag, VARIABLES[count % len(VARIABLES)])
            yield f"{command} {flag} refuses a variable unless it takes free text: {said}", \
                ("was not expanded" in said or "unit not recognized" in said) != (placeholder in FREE_TEXT)
        for name in entries(page, "Arguments|Positionals")[:1]:
            yield f"{command} {name} refuses a variable unless it is free text", \
                ("was not expanded" in refusal(command, "${X}")) != (name in FREE_TEXT)
            yield f"{command} {name} can be literal", \
                "was not expanded" not in refusal(command, "${X}", PERDURE_LITERAL_VALUES="true")
    yield f"the help lists {count} flags with values", count > 50


if __name__ == "__main__":
    sys.exit(run(every_flag))
