"""The linters and type checkers for Python, JavaScript, TypeScript, shell and Go."""
import functools
import json
import re
from pathlib import Path

from files import PROJECT, Job, execute, is_test

TOOLS = PROJECT / "tests/lint"
PYTHON = TOOLS / ".venv/bin/python"
MODULES = TOOLS / "node_modules"
TSC = MODULES / "typescript-7/bin/tsc"
CONSOLE = "ui/"  # It has a tsconfig.json and packages of its own.


def _findings(root: Path, *command: str | Path) -> str:
    done = execute(root, *command)
    if done.returncode == 0:
        return ""
    return done.stdout or f"{command[0]} exited with status {done.returncode}"


def _job(tool: str, root: Path, *command: str | Path) -> Job:
    return Job(tool, functools.partial(_findings, root, *command))


def python_jobs(root: Path, names: list[str]) -> list[Job]:
    if not names:
        return []
    jobs = [_job("ruff", root, PYTHON, "-m", "ruff", "check", "--no-cache", "--output-format=concise",
                 "--config", PROJECT / "ruff.toml", *names)]
    # Scripts in different directories may have the same module name, so mypy sees one at a time.
    sources = [name for name in names if not is_test(name)]
    for directory in sorted({Path(name).parent for name in sources}):
        jobs.append(_job("mypy", root, PYTHON, "-m", "mypy", "--strict", "--follow-imports=silent",
                         "--scripts-are-modules", "--cache-dir", root / "build/lint/mypy" / directory,
                         *(name for name in sources if Path(name).parent == directory)))
    return jobs


def _tsc(root: Path, names: list[str]) -> str:
    options = {"noEmit": True, "strict": True, "allowJs": True, "checkJs": True, "allowImportingTsExtensions": True,
               "skipLibCheck": True, "target": "esnext", "module": "preserve",
               "paths": {"*": [f"{MODULES}/*"]},  # where examples/typescript finds the SDK
               "typeRoots": [f"{MODULES}/@types"], "types": ["node"]}
    project = root / "build/lint/tsconfig.json"  # `paths` has no flag.
    project.parent.mkdir(parents=True, exist_ok=True)
    project.write_text(json.dumps({"compilerOptions": options, "files": [str(root / name) for name in names]}))
    output = _findings(root, TSC, "--pretty", "false", "--project", project)
    # tsc also checks every imported file, and has no option to stay silent about those.
    kept = []
    for message in re.split(r"^(?=\S)", output, flags=re.MULTILINE):
        location = re.match(r"(.+?)\(\d+,\d+\): error TS(\d+)", message)
        # A syntax error (TS1xxx) in any file stops tsc before it checks types, so it is always kept.
        if not location or location[1] in names or int(location[2]) < 2000:
            kept.append(message)
    return "".join(kept)


def _console_tsc(root: Path) -> str:
    return (_findings(root, root / CONSOLE / "install")
            or _findings(root, TSC, "--pretty", "false", "--project", CONSOLE))


def javascript_jobs(root: Path, names: list[str]) -> list[Job]:
    if not names:
        return []
    jobs = [_job("eslint", root, MODULES / "eslint/bin/eslint.js", "--max-warnings=0",
                 "--config", TOOLS / "eslint.config.mjs", *names)]
    pages = [name for name in names if name.startswith(f"{CONSOLE}src/")]
    if pages:
        jobs.append(Job("tsc", functools.partial(_console_tsc, root)))
    if sources := [name for name in names if not is_test(name) and name not in pages]:
        jobs.append(Job("tsc", functools.partial(_tsc, root, sources)))
    return jobs


def shell_jobs(root: Path, names: list[str]) -> list[Job]:
    if not names:
        return []
    return [_job("shellcheck", root, "shellcheck", "--external-sources", "--format=gcc", *names)]


def _go(root: Path, names: list[str]) -> str:
    findings = execute(root, "gofmt", "-d", *names).stdout
    for package in sorted({Path(name).parent for name in names}):
        if found := _findings(root / package, "env", "GOTOOLCHAIN=auto", "go", "vet", "."):
            findings += re.sub(r"(?m)^(?:\./)?(?=\w+\.go:)", f"{package}/", found)
    return findings


def go_jobs(root: Path, names: list[str]) -> list[Job]:
    return [Job("go", functools.partial(_go, root, names))] if names else []
