# shellcheck shell=bash
# How ./dev gets its packages: from apt if that has them and may install them, or else from a
# conda-forge environment in build/, which needs no root. A checkout stays with its first choice,
# because a build directory remembers its compiler.

# shellcheck source=cmake/environment/packages.sh
source cmake/environment/packages.sh
# shellcheck source=cmake/environment/toolchain.sh
source cmake/environment/toolchain.sh

conda_prefix=$PWD/build/conda-forge

say() { printf '\n== %s\n' "$*"; }

as_root() { # COMMAND...
  if ((EUID == 0)); then "$@"; else sudo "$@"; fi
}

refuse() { # REASON PACKAGE...
  cat >&2 <<TEXT
./dev cannot install what this command needs: $1.

These Debian packages, or their equivalents, were not found:

$(printf '%s\n' "${*:2}" | fold -sw 100 | sed 's/^/  /')

Install them, and repeat the command with INSTALL=no before it. The release tarball and the dev container
need none of them. See docs/user/install.md.
TEXT
  exit 69
}

missing_packages() { # PACKAGE...
  local package
  for package in "$@"; do
    is_tool "$package" && continue
    uses_conda && has_conda_equivalent "$package" && continue
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || echo "$package"
  done
}

apt_offers() { apt-get install --simulate --no-install-recommends "$@" >/dev/null 2>&1; }

# Updates apt's lists, and prints why apt cannot install the packages. Prints nothing if it can.
apt_obstacle() { # PACKAGE...
  command -v apt-get >/dev/null || { echo "this system has no apt"; return; }
  as_root true 2>/dev/null || { echo "apt needs root"; return; }
  as_root apt-get update -qq >&2 || true # The lists of the other sources may be enough.
  apt_offers "$@" && return
  local absent=() package
  for package in "$@"; do
    apt_offers "$package" || absent+=("$package")
  done
  echo "apt does not offer ${absent[*]:-these packages together}"
}

upgraded_by() { # ARGS of apt-get install
  apt-get install --simulate --no-install-recommends "$@" 2>/dev/null | sed -n 's/^Inst \([^ ]*\) \[.*/\1/p'
}

# apt offers one version of a package, and that may need a newer version of an installed one: a
# library's headers need exactly their own.
confirm_forced_upgrades() { # PACKAGE...
  [ "${UPGRADE:-}" != yes ] || return 0
  local forced reply=y
  mapfile -t forced < <(upgraded_by "$@")
  ((${#forced[@]})) || return 0
  echo "apt can install them only together with newer versions of: ${forced[*]}" >&2
  if [ "${UPGRADE:-}" = no ]; then
    reply=n
  elif [ -t 0 ] && [ -t 2 ]; then
    read -r -p "Upgrade these? [y/N] " reply || reply=n
  fi
  [[ $reply == [yY]* ]] || refuse "that would upgrade other packages; UPGRADE=yes allows it, and INSTALL=conda avoids it" "$@"
}

apt_install() { # ARGS
  confirm_forced_upgrades "$@"
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
}

uses_conda() { [ -d "$conda_prefix/conda-meta" ]; }

has_conda_equivalent() { [[ " ${conda_equivalents[*]} " == *" $1 "* ]]; }

# Its compiler finds the environment's headers and libraries by itself, and CMake follows PATH.
activate_conda() {
  export PATH=$conda_prefix/bin:$PATH CC=$conda_prefix/bin/gcc CXX=$conda_prefix/bin/g++
  export CMAKE_PREFIX_PATH=$conda_prefix TZDIR=$conda_prefix/share/zoneinfo
}

update_conda() {
  cmp -s cmake/environment/conda-forge.txt "$conda_prefix/installed.txt" && return
  say "installing cmake/environment/conda-forge.txt in build/conda-forge"
  micromamba create --yes --quiet --prefix "$conda_prefix" --override-channels --channel conda-forge \
    --file cmake/environment/conda-forge.txt
  cp cmake/environment/conda-forge.txt "$conda_prefix/installed.txt"
}

switch_to_conda() { # WHY PACKAGE...
  if compgen -G 'build/*/CMakeCache.txt' >/dev/null; then
    refuse "$1, and build/ has a build with this system's compiler; delete build/ to use conda-forge" "${@:2}"
  fi
  command -v micromamba >/dev/null ||
    refuse "$1, and micromamba, with which ./dev would use conda-forge, is not on PATH" "${@:2}"
  say "$1, so the packages come from conda-forge"
  update_conda
  activate_conda
}

install_packages() { # PACKAGE...
  [ "${INSTALL:-}" != no ] || return 0
  local missing package tools=()
  if uses_conda; then
    update_conda
  elif [ "${INSTALL:-}" = conda ]; then
    switch_to_conda "INSTALL=conda is set" "$@"
  fi
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]} == 0)) || install_missing_packages "${missing[@]}"
  for package in "$@"; do
    if is_tool "$package"; then tools+=("$package"); fi
  done
  install_tools "${tools[@]}"
}

install_missing_packages() { # PACKAGE...
  local obstacle
  obstacle=$(apt_obstacle "$@")
  if [ -z "$obstacle" ]; then
    say "installing $*"
    apt_install "$@"
  elif has_conda_equivalent "$1"; then
    switch_to_conda "$obstacle" "$@"
    install_packages "$@"
  else
    refuse "$obstacle" "$@"
  fi
}

release_libraries() {
  local package
  for package in "${simulator_packages[@]}" "${release_packages[@]}"; do
    case $package in lib*-dev | zlib1g-dev | nlohmann-json3-dev) echo "$package" ;; esac
  done
}

install_arm64_libraries() {
  install_packages "${simulator_packages[@]}" python3 "${arm64_packages[@]}"
  [ "${INSTALL:-}" = no ] || release_libraries | xargs python3 packaging/sysroot.py build/arm64/sysroot
}

# The artifacts contain static libraries, time zones and certificate authorities of this machine.
check_embedded_packages() {
  if [ "${INSTALL:-}" = no ]; then
    say "the artifacts get this machine's libraries, time zones and certificate authorities: check that they are current"
    return
  fi
  local libraries old
  mapfile -t libraries < <(release_libraries)
  libraries+=(tzdata ca-certificates)
  if [ "${UPGRADE:-}" = yes ]; then
    say "upgrading what the artifacts embed"
    as_root apt-get update -qq
    apt_install --only-upgrade "${libraries[@]}"
    return
  fi
  mapfile -t old < <(upgraded_by --only-upgrade "${libraries[@]}")
  ((${#old[@]} == 0)) || say "warning: the artifacts embed packages of this machine, and these are old: ${old[*]}
UPGRADE=yes ./dev package upgrades them first."
}

# If apt cannot install the S3 server, its tests are skipped and say so. In CI that is an error.
install_s3_server() (
  [ "${INSTALL:-}" != no ] || exit 0
  hash "${s3_packages[@]}" 2>/dev/null && exit # each package has a program of its name
  local obstacle hook=/usr/sbin/policy-rc.d
  obstacle=$(apt_obstacle "${s3_packages[@]}")
  if [ -n "$obstacle" ]; then
    [ -z "${STRICT:-}" ] || refuse "$obstacle" "${s3_packages[@]}"
    exit 0
  fi
  # Ceph's packages would start daemons. Debian's policy-rc.d hook forbids that during the installation.
  if [ ! -e "$hook" ]; then
    trap 'as_root rm -f "$hook"' EXIT
    printf '#!/bin/sh\nexit 101\n' | as_root install -m 755 /dev/stdin "$hook"
  fi
  say "installing ${s3_packages[*]}"
  apt_install "${s3_packages[@]}"
)

case ${INSTALL:-} in
  '' | conda | no) ;;
  *) echo "./dev: INSTALL is '$INSTALL', but must be conda or no, or not be set" >&2; exit 64 ;;
esac
case ${UPGRADE:-} in
  '' | yes | no) ;;
  *) echo "./dev: UPGRADE is '$UPGRADE', but must be yes or no, or not be set" >&2; exit 64 ;;
esac
if uses_conda; then activate_conda; fi
