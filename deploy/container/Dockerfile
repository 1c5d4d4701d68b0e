# The image of TernMQ: Debian slim with the Debian package installed.
#
#   docker build -f deploy/container/Dockerfile --build-arg TERN_COMMIT="$(git rev-parse HEAD)" -t ternmq .
#   docker run --read-only -v ternmq:/var/lib/ternmq -v ./ternmq.yaml:/etc/ternmq/ternmq.yaml:ro -p 1883:1883 ternmq
#
# It runs as user 10001 and writes to /var/lib/ternmq only. deploy/docs/install.md says more.
ARG BASE=debian:bookworm-slim

FROM mambaorg/micromamba:2 AS micromamba

FROM ${BASE} AS build
# The packages and the toolchain alone first: they change less often than the source.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY tools/packages.txt tools/install-packages tools/install-toolchain /source/tools/
RUN /source/tools/install-packages build package && /source/tools/install-toolchain
COPY . /source
WORKDIR /source
ENV CCACHE_DIR=/var/cache/ccache
# What --version names. The build context has no .git.
ARG TERN_COMMIT=
RUN tools/package -G DEB

# tools/release replaces this stage with the package that it has built, so that nothing is compiled.
FROM scratch AS package
COPY --from=build /source/build/packages/ /

FROM ${BASE}
COPY --from=package /*.deb /tmp/ternmq.deb
# The package keeps a user that exists. Its empty password file would hide that a mount is missing.
RUN groupadd --system --gid 10001 ternmq \
 && useradd --system --uid 10001 --gid 10001 --home-dir /var/lib/ternmq --shell /usr/sbin/nologin ternmq \
 && apt-get -q update \
 && DEBIAN_FRONTEND=noninteractive apt-get -q -y install /tmp/ternmq.deb --no-install-recommends \
      -o 'Dpkg::Options::=--path-include=/usr/share/doc/ternmq/*' \
 && rm -rf /tmp/ternmq.deb /etc/ternmq/* /var/lib/apt/lists/* /var/cache/apt/*.bin /var/cache/apt/archives/*.deb /var/log/*
COPY deploy/container/ternmq.yaml /etc/ternmq/ternmq.yaml
LABEL org.opencontainers.image.title="TernMQ" \
      org.opencontainers.image.description="MQTT broker for MQTT 3.1, 3.1.1 and 5.0" \
      org.opencontainers.image.licenses="Apache-2.0 AND MIT AND BSD-3-Clause"
# By number, so that Kubernetes can see that it is not root.
USER 10001:10001
WORKDIR /var/lib/ternmq
VOLUME /var/lib/ternmq
EXPOSE 1883 7883 8080
# SIGTERM lets the clients go; give it its time (docker stop --time 30).
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=12s --start-period=30s CMD ["ternctl", "health"]
ENTRYPOINT ["ternmq"]
CMD ["--config", "/etc/ternmq/ternmq.yaml"]
