# The Global State image; see docs/operations/containers.md.
#   docker build -f Containerfile -t globalstate .
ARG BASE=docker.io/library/debian:12-slim

FROM ${BASE} AS packages
COPY deploy/packages.txt /source/deploy/
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        $(awk '$1 == "run" || $1 == "image" { print $2 }' /source/deploy/packages.txt)

FROM packages AS program
# Debian's GCC is too old for C23. The other packages serve the profile-guided optimization.
RUN DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    clang-22 libclang-rt-22-dev llvm-22 postgresql
COPY VERSION meson.build meson_options.txt /source/
COPY include /source/include
COPY crdt /source/crdt
COPY gossip /source/gossip
COPY sql /source/sql
COPY clients/c /source/clients/c
COPY node /source/node
COPY deploy/production.env deploy/optimize.sh deploy/training.py /source/deploy/
COPY tests/python /source/tests/
COPY tests/support /source/tests/support
RUN CC=clang-22 /source/deploy/optimize.sh /build && mv /build/globalstate /globalstate && rm -r /build

FROM packages AS files
COPY deploy /source/deploy
COPY --from=program /globalstate /globalstate
RUN bash /source/deploy/container/assemble.sh /globalstate /image

FROM scratch
COPY --from=files /image/ /
LABEL org.opencontainers.image.title="Global State" \
    org.opencontainers.image.version="0.9.0" \
    org.opencontainers.image.description="Multi-region replicated store for game state"
# A published port cannot reach the loopback address that --dev uses by default. On this address, --dev requires tokens.
ENV PATH=/usr/bin SERVER_ADDR=:8087 GS_DATA_DIR=/data
USER 10001:10001
WORKDIR /data
VOLUME ["/data"]
EXPOSE 8087 8089
HEALTHCHECK --interval=5s --timeout=5s --start-period=15m --retries=3 CMD ["/usr/lib/globalstate/health.sh"]
ENTRYPOINT ["/usr/bin/globalstate"]
CMD ["serve"]
