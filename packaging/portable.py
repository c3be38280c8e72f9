"""Link the objects of a release build again, into programs that need no shared library."""
import re
import shlex
import shutil
from pathlib import Path

import debian_sources
import optimize
from release import ROOT, PackagingError, Release, run, say

GLUE = ROOT / "packaging/portable"
# A static library does not name the libraries that it needs.
DEPENDENCIES = {"rocksdb": ("gflags", "snappy", "z", "bz2", "lz4", "zstd"), "protobuf": ("z",),
                "absl_time": ("absl_int128",), "cjose": ("jansson",)}
RUNTIME = ("m", "c")  # licenses.py names the C++ runtime, which comes with the compiler.


def link_inputs(release: Release, program: str) -> tuple[list[str], list[str]]:
    """Return the project's objects and archives in the program's link command, and the other libraries' names."""
    # A cross build cannot run the training of the optimised server.
    words = optimize.link_command(release.build) if program == "perdure" and not release.sysroot else shlex.split(
        run("ninja", "-C", release.build, "-t", "commands", "-s", program))
    libraries = [found[1] or found[2] for word in words
                 if (found := re.fullmatch(r"-l(.+)|(?:.*/)?lib([^/]+)\.so[.\d]*", word))]
    return [word for word in words if word.endswith((".o", ".a"))], list(dict.fromkeys(libraries))


def _system_archive(compiler: tuple[str, ...], name: str) -> Path:
    path = Path(run(*compiler, f"-print-file-name=lib{name}.a").strip())
    if not path.is_absolute():
        raise PackagingError(f"lib{name}.a is not installed; add its package to cmake/environment/packages.sh")
    return path.resolve()


def _with_dependencies(libraries: list[str]) -> list[str]:
    return list(dict.fromkeys([*libraries, *(more for name in libraries for more in DEPENDENCIES.get(name, ()))]))


def linked_packages(release: Release, program: str) -> set[str]:
    """Return the Debian packages whose code is part of the static program."""
    packages = set()
    for name in [*_with_dependencies(link_inputs(release, program)[1]), *RUNTIME]:
        if name in debian_sources.LIBRARIES:
            packages.add(debian_sources.LIBRARIES[name].package)
            continue
        archive = _system_archive(release.tool("g++"), name)
        if release.sysroot and archive.is_relative_to(release.sysroot):
            archive = _system_archive(("g++",), name)
        packages.add(run("dpkg-query", "-S", archive).partition(":")[0])
    return packages


def _replaceable_rocksdb(release: Release) -> Path:
    """Return a copy of RocksDB in which the simulator's definitions win, as they do over a shared library."""
    replaced = set(re.findall(r"\boriginal(_ZN\w+)", (GLUE / "replaced_symbols.cpp").read_text()))
    archive = Path(shutil.copy(_system_archive(release.tool("g++"), "rocksdb"), release.work))
    symbols = run(*release.tool("objdump"), "-t", archive)
    for member, table in re.findall(r"^(\S+): +file format .*?SYMBOL TABLE:\n(.*?)\n\n", symbols, re.M | re.S):
        for offset, section, name in re.findall(r"^(\w+) g +F (\S+)\t\w+ (\w+)$", table, re.M):
            if name in replaced:
                run(*release.tool("ar"), "x", archive, member, cwd=release.work)
                run(*release.tool("objcopy"), f"--weaken-symbol={name}",
                    f"--add-symbol=original{name}={section}:0x{offset},global,function", member, cwd=release.work)
                run(*release.tool("ar"), "r", archive, member, cwd=release.work)
    return archive


def link(release: Release, program: str) -> bytes:
    say(f"linking {program} statically for {release.architecture.name}")
    release.work.mkdir(exist_ok=True)
    compiler = release.tool("g++")
    own, libraries = link_inputs(release, program)
    if program == "perdure" and not any("mimalloc" in word for word in (*own, *libraries)):
        raise PackagingError(f"the server was built without mimalloc; `cmake {release.build}` says why")
    archives = {name: debian_sources.static_library(name, release) if name in debian_sources.LIBRARIES
                else _system_archive(compiler, name) for name in _with_dependencies(libraries)}
    glue = [GLUE / "system.cpp"]
    if program == "perdure-sim":
        glue.append(GLUE / "replaced_symbols.cpp")
        own.append("-Wl,--undefined=perdure_describe_system")  # see sim/framework/system.h
        archives["rocksdb"] = _replaceable_rocksdb(release)
    wrapped = {name for path in glue for name in re.findall(r"__wrap_(\w+)", path.read_text())}
    output = release.work / program
    run(*compiler, "-std=c++23", "-O2", "-static-pie", "-s", "-Wl,-z,now,-z,relro,--gc-sections", "-o", output,
        *(f"-Wl,--wrap={name}" for name in sorted(wrapped)), *glue,
        "-Wl,--start-group", *own, *archives.values(), "-Wl,--end-group", cwd=release.build)
    return output.read_bytes()
