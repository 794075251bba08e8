# One node of Quorate, and quoratectl:  docker build -t quorate -f deploy/Dockerfile .
FROM node:24-trixie-slim AS build
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --include=dev --ignore-scripts --no-audit --no-fund
COPY . .
# On arm64 RocksDB comes from another package than on x64.
RUN npm run build \
  && (node -e "require('rocksdb')" || npm install --save-prod --ignore-scripts --no-audit --no-fund @harperfast/rocksdb-js@2) \
  && npm prune --omit=dev --ignore-scripts --no-audit --no-fund

FROM node:24-trixie-slim
WORKDIR /app
ENV NODE_ENV=production
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/package.json /app/LICENSE ./
COPY --from=build /app/deploy/bin deploy/bin
COPY --from=build /app/deploy/bind-locally.mjs deploy/
COPY --from=build /app/dist dist
# The etcd API and `quoratectl -w protobuf` read these schemas at run time.
COPY --from=build /app/transport/etcd-api/proto transport/etcd-api/proto
RUN ln -s /app/deploy/bin/quorate /app/deploy/bin/quoratectl /usr/local/bin/ \
  && mkdir /data /backups && chown node:node /data /backups
USER node
WORKDIR /data
VOLUME /data
# etcd clients, where --listen-client-urls is given; metrics and health.
EXPOSE 2379 2381
# SIGTERM reaches the node itself: it hands leadership over, drains and closes.
STOPSIGNAL SIGTERM
ENTRYPOINT ["quorate"]
CMD ["serve", "--help"]
