# At the top of the repository: docker build -f tools/packaging/Dockerfile -t kvorum .
# Add --target redis for the variant that behaves as Redis' image.

FROM debian:12-slim AS build
WORKDIR /source
COPY tools/packages tools/
RUN apt-get update && \
    apt-get install -y --no-install-recommends $(awk '$1 == "build" { print $2 }' tools/packages)
COPY . .
# For `kvorum --version`: --build-arg KVORUM_COMMIT=$(git rev-parse --short=12 HEAD)
ARG KVORUM_COMMIT
RUN cmake --preset release -DKVORUM_TESTS=OFF -DKVORUM_BENCHMARKS=OFF && \
    cmake --build --preset release --target package \
        -j "$(bash -c '. tools/common.sh && build_jobs release')"

FROM debian:12-slim AS installed
# The user has a fixed id, so that later images can read existing volumes.
RUN --mount=from=build,source=/source/build/release,target=/build \
    groupadd --system --gid 999 kvorum && \
    useradd --system --uid 999 --gid 999 --home-dir /var/lib/kvorum kvorum && \
    apt-get update && \
    apt-get install -y --no-install-recommends /build/kvorum_*.deb redis-tools \
        age ca-certificates rclone && \
    rm -rf /var/lib/apt/lists/*
COPY --chmod=755 tools/packaging/kvorum-entrypoint /usr/local/bin/
RUN install -d -o kvorum -g kvorum /data && \
    ln -s kvorum-entrypoint /usr/local/bin/redis-server && \
    ln -s kvorum-entrypoint /usr/local/bin/valkey-server && \
    ln -s kvorum-entrypoint /usr/local/bin/valkey-cli

# Starts as root, so that the entry point can take over a volume before it drops its rights.
FROM installed AS redis
# A new volume gets the mode of the image's folder, and every user id must be able to write to it.
# redis-tools has created the user redis, and has closed /etc/redis, where many mount a redis.conf.
RUN groupmod --non-unique --gid 999 redis && \
    usermod --non-unique --uid 999 --gid 999 redis && \
    groupadd --system --non-unique --gid 999 valkey && \
    useradd --system --non-unique --uid 999 --gid 999 --home-dir /data valkey && \
    install -d -o kvorum -g kvorum -m 1777 /data /bitnami/redis/data /bitnami/valkey/data \
        /var/lib/redis /var/log/redis && \
    install -d -o kvorum -g kvorum -m 755 /etc/redis && \
    ln -s kvorum-entrypoint /usr/local/bin/docker-entrypoint.sh && \
    mkdir -p /opt/bitnami/scripts/redis /opt/bitnami/scripts/valkey && \
    ln -s /usr/local/bin/kvorum-entrypoint /opt/bitnami/scripts/redis/run.sh && \
    ln -s /usr/local/bin/kvorum-entrypoint /opt/bitnami/scripts/valkey/run.sh
ENV KVORUM_IMAGE=redis
WORKDIR /data
VOLUME /data
EXPOSE 6379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]

# The last stage is the default target.
FROM installed AS kvorum
# redis-tools has closed /etc/redis, where many mount a redis.conf.
RUN chmod 755 /etc/redis
# /data is no VOLUME, so that the entry point can tell whether the user has mounted one there.
USER 999:999
VOLUME /var/lib/kvorum /var/lib/kvorum-backups
EXPOSE 6379 7379
ENTRYPOINT ["kvorum-entrypoint"]
CMD []
