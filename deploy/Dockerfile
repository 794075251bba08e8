# Quorate's image (docs/image.md):  docker build -t quorate -f deploy/Dockerfile .
ARG BASE=docker.io/library/debian:trixie-slim

# Builds the tarball. `--build-context archive=.` skips this, and takes the one in release/.
FROM docker.io/library/node:26-trixie AS archive
COPY --from=docker.io/library/golang:1.27-trixie /usr/local/go /usr/local/go
ENV PATH=/usr/local/go/bin:$PATH
RUN apt-get update && apt-get install -y --no-install-recommends patchelf
COPY . /clone
RUN cd /clone && npm run release -- tarballs --arch $(node -p process.arch) && mv release /

FROM $BASE
ARG VERSION=0.12.0
LABEL org.opencontainers.image.title=Quorate org.opencontainers.image.version=$VERSION
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin NODE_ENV=production
# A new volume takes the mode of /data or /backups, so any uid can use it. The node's own files in them are private.
RUN --mount=type=bind,from=archive,source=release,target=/mnt \
  arch=$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/') \
  && mkdir -p /opt/quorate && cd /opt/quorate \
  && tar -xzf /mnt/quorate-$VERSION-linux-$arch.tar.gz --strip-components=1 \
  && ln -sf $PWD/bin/quorate* $PWD/libexec/node $PWD/node_modules/quorate-nats-*/nats-server /usr/local/bin/ \
  && (getent passwd 1000 || useradd --uid 1000 --create-home node) \
  && install -d -o 1000 -g 1000 -m 777 /data /backups \
  && quorate version && nats-server --version
# A small young generation: less memory and shorter pauses, for fewer puts under the highest load.
ENV NODE_OPTIONS=--max-semi-space-size=8
# A number, because Kubernetes cannot check runAsNonRoot against a name.
USER 1000:1000
WORKDIR /data
VOLUME /data
# etcd clients, other members, and metrics with health.
EXPOSE 2379 2380 2381
ENTRYPOINT ["quorate"]
CMD ["serve", "--help"]
