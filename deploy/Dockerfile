# One node of Quorate, with quorate-etcd, quoratectl and the NATS server:  docker build -t quorate -f deploy/Dockerfile .
FROM golang:1.26-trixie AS go

FROM node:26-trixie-slim AS nats
WORKDIR /app
COPY --from=go /usr/local/go /usr/local/go
# Go needs these to fetch modules, and the slim image has none.
COPY --from=go /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY package.json ./
COPY deploy/nats-package deploy/nats-package
RUN PATH="/usr/local/go/bin:$PATH" node deploy/nats-package/pack.mjs && tar -xzf quorate-nats-*.tgz

FROM node:26-trixie-slim AS build
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --include=dev --ignore-scripts --no-audit --no-fund
COPY . .
# On arm64 RocksDB comes from another package than on x64.
RUN npm run build \
  && (node -e "require('rocksdb')" || npm install --save-prod --ignore-scripts --no-audit --no-fund @harperfast/rocksdb-js@2) \
  && npm prune --omit=dev --ignore-scripts --no-audit --no-fund

FROM node:26-trixie-slim
WORKDIR /app
ENV NODE_ENV=production
# A small young generation: less memory and shorter pauses, for fewer puts under the highest load.
ENV NODE_OPTIONS=--max-semi-space-size=8
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/package.json /app/LICENSE ./
COPY --from=build /app/deploy/bin deploy/bin
COPY --from=build /app/deploy/bind-locally.mjs scripts/
COPY --from=build /app/dist dist
# The etcd API and `quoratectl -w protobuf` read these schemas at run time.
COPY --from=build /app/transport/etcd-api/proto transport/etcd-api/proto
COPY --from=nats /app/package/nats-server /usr/local/bin/
COPY --from=nats /app/package/LICENSE /usr/local/share/doc/nats-server/
RUN ln -s /app/deploy/bin/quorate /app/deploy/bin/quorate-etcd /app/deploy/bin/quoratectl /usr/local/bin/ \
  && mkdir /data /backups && chown node:node /data /backups
USER node
WORKDIR /data
VOLUME /data
# etcd clients, where --listen-client-urls is given; metrics and health.
EXPOSE 2379 2381
# Other members, where --listen-peer-urls is given.
EXPOSE 2380
# SIGTERM reaches the node itself: it hands leadership over, drains and closes.
STOPSIGNAL SIGTERM
ENTRYPOINT ["quorate"]
CMD ["serve", "--help"]
