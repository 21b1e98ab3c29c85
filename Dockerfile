# docker build -t odradek . && docker run -p 9092:9092 odradek
# The image takes the place of the Kafka images of Apache, Confluent, Bitnami and wurstmeister: see docs/docker.md.
FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY package.json package-lock.json ./
COPY bin bin
COPY scripts scripts
RUN node scripts/first-use.js
COPY protocol protocol
COPY src src
# The second command stores bytecode that spares each tool the parsing of all commands.
RUN node scripts/build.js --no-types && node bin/odradek.js --version

FROM node:26-bookworm-slim
# Health checks in compose files call these programs.
RUN apt-get update && apt-get install -y --no-install-recommends curl netcat-openbsd procps wget && rm -rf /var/lib/apt/lists/*
WORKDIR /opt/odradek
COPY package.json package-lock.json ./
# Installs the packages that are not in the bundle: prebuilt codecs and calls of the C library for this platform.
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund && rm -rf /root/.npm
COPY docker docker
RUN docker/install
COPY --from=build /src/bin bin
COPY --from=build /src/dist/program dist/program

# Turns on the defaults of the image, which rank below all settings: see src/entry/docker/container.
ENV NODE_ENV=production ODRADEK_CONTAINER_DATA=/var/lib/odradek KAFKA_HOME=/opt/kafka
# The user node, as a number: the kubelet cannot check a name against runAsNonRoot.
USER 1000
WORKDIR /home/appuser
VOLUME /var/lib/odradek
# 8081 is the port of --schema-registry, and 9080 that of --console.
EXPOSE 9092 8081 9080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s --retries=3 CMD ["/opt/odradek/docker/healthcheck"]
ENTRYPOINT ["/opt/odradek/docker/entrypoint"]
CMD ["start"]
