"""Static builds of the libraries that Debian ships only as shared libraries.

They are compiled from Debian's source packages, in the versions whose headers the build has used.
"""
import dataclasses
import shutil
from pathlib import Path

from release import PackagingError, Release, run, say
from sysroot import source_of


@dataclasses.dataclass(frozen=True)
class SourceLibrary:
    package: str               # the installed development package
    compiler: tuple[str, ...]  # with its flags
    sources: tuple[str, ...]


# net/allocator defines these forms of operator new and delete, so mimalloc's get other names.
WITHOUT_OPERATORS = tuple(f"-D{symbol}=mi_unused{symbol}" for symbol in ("_Znwm", "_ZdlPv", "_ZdlPvm"))

LIBRARIES = {
    "fmt": SourceLibrary("libfmt-dev", ("g++",), ("src/format.cc", "src/os.cc")),
    "spdlog": SourceLibrary("libspdlog-dev", ("g++", "-DSPDLOG_COMPILED_LIB", "-DSPDLOG_FMT_EXTERNAL"),
                            ("src/spdlog.cpp", "src/async.cpp", "src/color_sinks.cpp")),
    "mimalloc": SourceLibrary("libmimalloc-dev", ("gcc", "-std=gnu17", "-Iinclude", "-DMI_MALLOC_OVERRIDE",
                                                  "-fno-builtin-malloc", "-ftls-model=initial-exec",
                                                  *WITHOUT_OPERATORS), ("src/static.c",)),
}


def _download(source: str, directory: Path) -> Path:
    """Unpack a source package from the system's own Debian mirrors, without changing apt's state."""
    apt = directory.parent / "apt"
    (apt / "lists/partial").mkdir(parents=True, exist_ok=True)
    mirrors = run("apt-get", "indextargets", "--format", "deb-src $(REPO_URI) $(RELEASE) main", "Origin: Debian")
    if not mirrors:
        raise PackagingError("apt knows no Debian mirror; run apt-get update")
    (apt / "sources.list").write_text("\n".join(sorted(set(mirrors.splitlines()))) + "\n")
    options = [f"-oDir::Etc::SourceList={apt}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={apt}/lists", f"-oDir::Cache={apt}"]
    run("apt-get", *options, "update")
    run("apt-get", *options, "source", "--only-source", source, cwd=directory)
    return next(path for path in directory.iterdir() if path.is_dir())


def static_library(name: str, release: Release) -> Path:
    library = LIBRARIES[name]
    source = source_of(release, library.package)[0]
    directory = release.work / "sources" / source.replace("=", "_")
    archive = directory / f"lib{name}.a"
    if not archive.exists():
        say(f"compiling {source} for {release.architecture.name}")
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        tree = _download(source, directory)
        compiler, *flags = library.compiler
        run(*release.tool(compiler), *flags, "-O2", "-DNDEBUG", "-c", *library.sources, cwd=tree)
        run(*release.tool("ar"), "rcs", archive, *(f"{Path(file).stem}.o" for file in library.sources), cwd=tree)
    return archive
