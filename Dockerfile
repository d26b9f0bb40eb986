# An image with the server and the command line; see docs/install.md.

FROM mambaorg/micromamba AS micromamba

FROM debian:12-slim AS build
ARG PRESET=tuned
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY . /src
RUN /src/scripts/toolchain gcc cmake && /src/scripts/package "$PRESET"

FROM debian:12-slim
COPY --from=build /src/build/packages/*.deb /tmp/
# The user has a fixed number, so that later images can read the volumes of this one.
RUN groupadd --system --gid 999 holdfast && \
    useradd --system --uid 999 --gid holdfast --home-dir /var/lib/holdfast holdfast && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /tmp/*.deb ca-certificates && \
    rm -rf /tmp/*.deb /var/lib/apt/lists/*

# Every setting of `holdfast server` can come from such a variable.
ENV HOLDFAST_DATA=/var/lib/holdfast \
    HOLDFAST_LISTEN=0.0.0.0:6379 \
    HOLDFAST_PEER_LISTEN=0.0.0.0:16379
USER 999:999
VOLUME /var/lib/holdfast
EXPOSE 6379 16379
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["holdfast", "status"]
ENTRYPOINT ["holdfast"]
CMD ["server"]
