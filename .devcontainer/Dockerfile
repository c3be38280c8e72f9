FROM debian:13
# With micromamba, ./dev installs the compiler and the other tools of which Debian has only older versions.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
