# The container image of the Holdfast server. docs/container.md describes how to use it.
ARG BASE=debian:12-slim

FROM ${BASE} AS build
WORKDIR /src
COPY tools/install-packages tools/
RUN tools/install-packages build cluster
COPY . .
RUN --mount=type=cache,target=/root/.cache/ccache \
    HOLDFAST_CLUSTER=ON tools/build packaged holdfast-server aof-check
RUN tools/packaging/container/collect build/packaged /out

FROM ${BASE}
# install-packages knows where to find a recent libraft, but the image needs only the library.
RUN --mount=type=bind,from=build,source=/out/setup,target=/setup \
    xargs /setup/install-packages --named tini redis-tools </setup/packages && \
    /setup/install-packages cluster && \
    apt-mark manual libraft0 && \
    apt-get autopurge -qq -y libraft-dev && \
    apt-get clean && rm -rf /var/lib/apt/lists/*
# The user has the ID of the Redis image's user, so it can take over that image's volumes. A new
# volume inherits the mode of /data, which lets the container run as any other user too.
RUN groupadd --non-unique --gid 999 holdfast && \
    useradd --system --non-unique --uid 999 --gid holdfast --home-dir /nonexistent holdfast && \
    install -d -o holdfast -g holdfast -m 1777 /data
COPY --from=build /out/root/ /

ENV HOLDFAST_CONTAINER=1 HOLDFAST_HEALTH_SOCKET=holdfast-health
USER 999:999
WORKDIR /data
VOLUME /data
EXPOSE 6379
# The container counts as starting until the data is loaded, which takes longer as the data grows.
HEALTHCHECK --interval=5s --timeout=15s --start-period=1h CMD ["holdfast-server", "health"]
# Process 1 ignores signals for which it has no handler, as the server has none while it opens its
# store. holdfast-init gives that place to tini, so an early SIGTERM is not lost.
ENTRYPOINT ["holdfast-init"]
CMD ["holdfast-server"]
