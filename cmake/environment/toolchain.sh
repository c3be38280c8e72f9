# shellcheck shell=bash
# The compilers and interpreters, of which Debian's are too old. One that PATH has in a recent enough
# version is used as it is. Any other is installed from conda-forge in build/toolchain.

toolchain=$PWD/build/toolchain

# Prints the oldest version that will do, the conda-forge package, and the programs to take from that.
tool_details() { # TOOL
  case $1 in
    g++) echo 16 gxx g++ c++ gcc cc gcov ;;
    cmake) echo 4.4 cmake cmake ctest cpack ;;
    python3) echo 3.15 python python3 ;;
    node) echo 26 nodejs node npm npx ;;
    go) echo 1.21 go-nocgo go gofmt ;; # From this version, Go fetches the one that go.mod asks for.
    java) echo 25 openjdk java javac keytool ;;
    mvn) echo 3.10 maven mvn ;;
    cargo) echo 1.100 rust cargo rustc ;;
    *) return 1 ;;
  esac
}

is_tool() { tool_details "$1" >/dev/null; }

# Prints nothing if the tool is missing.
tool_version() { # TOOL
  local option=--version pattern='[0-9]+\.[0-9]+|[0-9]+'
  case $1 in
    g++) option=-dumpfullversion ;;
    go) option=version ;;
  esac
  if command -v "$1" >/dev/null && [[ $("$1" "$option" 2>/dev/null) =~ $pattern ]]; then echo "${BASH_REMATCH[0]}"; fi
}

is_at_least() { # MAJOR[.MINOR] MAJOR[.MINOR]
  local major minor oldest_major oldest_minor
  IFS=. read -r major minor <<<"$1"
  IFS=. read -r oldest_major oldest_minor <<<"$2"
  ((major > oldest_major || (major == oldest_major && minor >= oldest_minor)))
}

# conda-forge's compiler is set up for conda-forge's libraries. This makes it use the system's, except
# for its own runtime, which programs find by their search path. A static program must not have one.
use_system_libraries() { # PREFIX
  micromamba remove --yes --quiet --force --prefix "$1" conda-gcc-specs zstd libzlib
  printf '*link:\n+ %%{!static:%%{!static-pie:%%{!r:-rpath %s/lib}}}\n' "$1" >"$1/runtime.specs"
  rm -f "$1"/lib/gcc/*/*/specs
}

# Each tool has a prefix of its own, or the compiler and CMake would find the libraries of the others.
install_tool() { # TOOL
  local oldest package programs program prefix options
  read -r oldest package programs <<<"$(tool_details "$1")"
  prefix=$toolchain/$package
  say "installing $package $oldest or later from conda-forge in build/toolchain"
  micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$package>=$oldest"
  [ "$1" != g++ ] || use_system_libraries "$prefix"
  mkdir -p "$toolchain/bin"
  for program in $programs; do
    case $program in
      g++ | c++ | gcc | cc) options="--sysroot=/ '-specs=$prefix/runtime.specs'" ;;
      *) options= ;;
    esac
    printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$prefix/bin/$program" "$options" >"$toolchain/bin/$program"
    chmod +x "$toolchain/bin/$program"
  done
  hash -r
}

install_tools() { # TOOL...
  local tool oldest version old=() needs=()
  for tool in "$@"; do
    [[ " ${old[*]} " != *" $tool "* ]] || continue
    read -r oldest _ <<<"$(tool_details "$tool")"
    version=$(tool_version "$tool")
    is_at_least "$version" "$oldest" && continue
    old+=("$tool")
    needs+=("$tool $oldest or later (found: ${version:-none})")
  done
  ((${#old[@]})) || return 0
  if ! command -v micromamba >/dev/null; then
    printf './dev needs:\n\n%s\n\n%s\n' "$(printf '  %s\n' "${needs[@]}")" \
      "Put them on PATH. Or put micromamba there, and ./dev installs them from conda-forge. See docs/user/install.md." >&2
    exit 69
  fi
  for tool in "${old[@]}"; do install_tool "$tool"; done
}

[[ :$PATH: == *":$toolchain/bin:"* ]] || export PATH=$toolchain/bin:$PATH
