# From the root of the repository:
#
#   docker build -f deploy/image/Dockerfile -t robustmq .
#
# build.js makes the same image without an engine, and takes its configuration from the last stage of this file.

ARG NODE_IMAGE=node:26.15.1-bookworm

FROM ${NODE_IMAGE} AS build
WORKDIR /source
COPY .npmrc package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY . .
RUN node deploy/image/assemble.js /image && chown 10001:10001 /image/data

FROM scratch
COPY --from=build /image/ /
LABEL org.opencontainers.image.title="RobustMQ"
LABEL org.opencontainers.image.description="A message broker for MQTT, Kafka, AMQP and RocketMQ"
LABEL org.opencontainers.image.licenses="Apache-2.0"
ENV PATH="/usr/bin"
USER 10001:10001
WORKDIR /data
VOLUME ["/data"]
EXPOSE 1883 1884 8083 8084 9092 5672 15672 9876 10911 10909 8081 58080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=15s --timeout=15s --start-period=120s --retries=3 CMD ["robust-server", "health"]
ENTRYPOINT ["robust-server"]
CMD ["start", "--foreground"]
