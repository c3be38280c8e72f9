# Builds Perdure from this source tree:  docker build -t perdure:0.4.0 .
# `./dev package image` runs only the last stage, on the programs of the local build.
FROM debian:13 AS build
# With micromamba, ./dev installs the compiler and the other tools of which Debian has only older versions.
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
WORKDIR /src
COPY . .
RUN UPGRADE=yes ./dev package image-root

FROM scratch
COPY --from=build /src/build/package/image-root/root/ /
COPY --from=build --chown=65532:65532 /src/build/package/image-root/data/ /var/lib/perdure/
LABEL org.opencontainers.image.title="Perdure" org.opencontainers.image.licenses="Apache-2.0"
ENV PATH=/usr/bin PERDURE_DATA_DIR=/var/lib/perdure PERDURE_INGRESS=:8080 PERDURE_ADMIN=:9070
USER 65532:65532
WORKDIR /var/lib/perdure
VOLUME /var/lib/perdure
EXPOSE 8080 9070 5122
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["/usr/bin/perdure", "health"]
ENTRYPOINT ["/usr/bin/perdure"]
CMD ["serve"]
