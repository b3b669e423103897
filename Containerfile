# An image with all programs of areg, for Docker and Podman: docs/operate/containers.md.
#   docker build -f Containerfile -t localhost/areg .
#   docker run -p 127.0.0.1:7680:7680 -p 127.0.0.1:7690:7690 localhost/areg dev
# BASE may be any image of Debian 12 or 13, also one that debootstrap has made.
ARG BASE=docker.io/library/debian:12-slim
ARG MICROMAMBA=docker.io/mambaorg/micromamba:2

FROM $MICROMAMBA AS toolchain
USER root
COPY scripts/toolchain.sh /
RUN /toolchain.sh /opt/toolchain

FROM $BASE AS build
COPY --from=toolchain /opt/toolchain /opt/toolchain
ENV PATH=/opt/toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin
WORKDIR /source
COPY scripts/setup.sh scripts/
RUN scripts/setup.sh && scripts/setup.sh --packages
COPY . .
RUN --mount=type=cache,target=/var/cache/ccache CCACHE_DIR=/var/cache/ccache scripts/package.sh --output /packages

FROM $BASE
# Kubernetes needs a fixed number to know that the user is not root. libareg0 recommends the faster cipher.
# areg-dev creates buckets with curl.
RUN --mount=type=bind,from=build,source=/packages,target=/packages \
    groupadd --gid 7600 areg && useradd --uid 7600 --gid areg --home-dir /var/lib/areg --no-create-home areg && \
    apt-get update -q && \
    DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends \
        /packages/areg-host_*.deb /packages/areg-s3_*.deb /packages/areg-tools_*.deb /packages/libareg0_*.deb \
        $(dpkg-deb --field /packages/libareg0_*.deb Recommends) curl && \
    apt-get clean && rm -rf /var/lib/apt/lists/*
COPY --chmod=755 scripts/package/container/areg-* /usr/local/bin/

ENV AREG_DATA=/var/lib/areg/data AREG_METRICS_LISTEN=0.0.0.0:9600 \
    AREG_S3_LISTEN=0.0.0.0:7680 AREG_S3_METRICS=0.0.0.0:9600 \
    AREG_GATEWAY_API=0.0.0.0:7690 AREG_GATEWAY_METRICS=0.0.0.0:9600
USER 7600:7600
WORKDIR /var/lib/areg
VOLUME /var/lib/areg
EXPOSE 7600 7680 7690 9600
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["areg-health"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["areg-entrypoint"]
CMD ["aregd"]
