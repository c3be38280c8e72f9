#!/bin/sh
# The package has this script as bin/perdure and bin/perdure-sim. It runs that program for this machine.
self=$(readlink -f "$0")
program=${self%/bin/*}/$(uname -m)/bin/${self##*/}
if [ "$(uname -s)" != Linux ] || [ ! -e "$program" ]; then
  echo "this package has no ${self##*/} for $(uname -sm); use a container with Linux on x86_64 or aarch64" >&2
  exit 69
fi
exec "$program" "$@"
