# Three nodes of Quorate, each with a NATS server and a volume of its own:
#
#   chmod 700 deploy    (the containers' user must read the key, so its folder keeps other users out)
#   openssl rand -hex 32 > deploy/peer.key && chmod 644 deploy/peer.key
#   docker compose -f deploy/compose.yaml up --build --detach --wait
#   docker compose -f deploy/compose.yaml exec n1 quoratectl endpoint health
#   echo QUORATE_INITIAL_CLUSTER_STATE=existing >> deploy/.env
#
# Nodes that lose their data volumes create no second cluster. After the last line, that holds without the backups' too.
#
# Five members:   docker compose -f deploy/compose.yaml up --detach --wait n4 n5
# One fewer:      quoratectl member remove n5
#                 docker compose -f deploy/compose.yaml rm --stop --force n5 && docker volume rm quorate_n5
# A lost volume:  quoratectl member replace n2, as the node's log says
# Backups:        docker compose -f deploy/compose.yaml cp n1:/backups .    (`down --volumes` removes them with the data)
#
# NATS clients find it at nats://127.0.0.1:4222, :4223 and :4224, and in this network at nats://n1:4222 and so on.
# They need no credentials, and cannot read each other's messages.
# etcd clients find it at http://127.0.0.1:2379, :22379 and :32379, and in this network at http://n1:2379 and so on.
# Clients have no TLS: the network is this file's own, and its ports are open to this machine alone. Put nothing else
# into it, or give the nodes certificates.
name: quorate

x-node: &node
  image: quorate
  # n1 builds it for all: several builds of one tag at once fail.
  pull_policy: never
  secrets: [peer-key]
  # Restarts also after a reboot, before which the node stopped cleanly. A node that found damaged data (exit code 4)
  # or was removed (5) ends again at every start: `docker compose stop` it.
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - "fetch('http://127.0.0.1:2381/readyz').then((page) => process.exit(page.ok ? 0 : 1), () => process.exit(1))"
    interval: 5s
    timeout: 10s
    retries: 3
    start_period: 30s

services:
  n1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command:
      - serve
      - --name=n1
      - --initial-cluster-state=${QUORATE_INITIAL_CLUSTER_STATE:-new}
      - --join
      - --initial-cluster=n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380
      - --data-dir=/data/n1
      - --cluster-record=/backups/.n1.cluster
      - --backup-dir=/backups
      - --auto-compaction-retention=1h
      - --peer-key-file=/run/secrets/peer-key
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://n1:2379
      - --listen-peer-urls=https://0.0.0.0:2380
      - --initial-advertise-peer-urls=https://n1:2380
      - --listen-nats-urls=nats://0.0.0.0:4222
      - --nats-guests
      - --insecure-listen
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --log-format=json
    volumes: ['n1:/data', 'backups:/backups']
    ports: ['127.0.0.1:2379:2379', '127.0.0.1:2381:2381', '127.0.0.1:4222:4222']
    networks: { default: { aliases: [nats-1] } }
  n2:
    <<: *node
    command:
      - serve
      - --name=n2
      - --initial-cluster-state=${QUORATE_INITIAL_CLUSTER_STATE:-new}
      - --join
      - --initial-cluster=n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380
      - --data-dir=/data/n2
      - --cluster-record=/backups/.n2.cluster
      - --backup-dir=/backups
      - --auto-compaction-retention=1h
      - --peer-key-file=/run/secrets/peer-key
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://n2:2379
      - --listen-peer-urls=https://0.0.0.0:2380
      - --initial-advertise-peer-urls=https://n2:2380
      - --listen-nats-urls=nats://0.0.0.0:4222
      - --nats-guests
      - --insecure-listen
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --log-format=json
    volumes: ['n2:/data', 'backups:/backups']
    ports: ['127.0.0.1:22379:2379', '127.0.0.1:2382:2381', '127.0.0.1:4223:4222']
    networks: { default: { aliases: [nats-2] } }
  n3:
    <<: *node
    command:
      - serve
      - --name=n3
      - --initial-cluster-state=${QUORATE_INITIAL_CLUSTER_STATE:-new}
      - --join
      - --initial-cluster=n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380
      - --data-dir=/data/n3
      - --cluster-record=/backups/.n3.cluster
      - --backup-dir=/backups
      - --auto-compaction-retention=1h
      - --peer-key-file=/run/secrets/peer-key
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://n3:2379
      - --listen-peer-urls=https://0.0.0.0:2380
      - --initial-advertise-peer-urls=https://n3:2380
      - --listen-nats-urls=nats://0.0.0.0:4222
      - --nats-guests
      - --insecure-listen
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --log-format=json
    volumes: ['n3:/data', 'backups:/backups']
    ports: ['127.0.0.1:32379:2379', '127.0.0.1:2383:2381', '127.0.0.1:4224:4222']
    networks: { default: { aliases: [nats-3] } }
  n4:
    <<: *node
    profiles: [five]
    command:
      - serve
      - --name=n4
      - --join
      - --initial-cluster=n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380
      - --data-dir=/data/n4
      - --backup-dir=/backups
      - --auto-compaction-retention=1h
      - --peer-key-file=/run/secrets/peer-key
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://n4:2379
      - --listen-peer-urls=https://0.0.0.0:2380
      - --initial-advertise-peer-urls=https://n4:2380
      - --listen-nats-urls=nats://0.0.0.0:4222
      - --nats-guests
      - --insecure-listen
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --log-format=json
    volumes: ['n4:/data', 'backups:/backups']
    ports: ['127.0.0.1:42379:2379', '127.0.0.1:2384:2381', '127.0.0.1:4225:4222']
  n5:
    <<: *node
    profiles: [five]
    command:
      - serve
      - --name=n5
      - --join
      - --initial-cluster=n1=https://n1:2380,n2=https://n2:2380,n3=https://n3:2380
      - --data-dir=/data/n5
      - --backup-dir=/backups
      - --auto-compaction-retention=1h
      - --peer-key-file=/run/secrets/peer-key
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://n5:2379
      - --listen-peer-urls=https://0.0.0.0:2380
      - --initial-advertise-peer-urls=https://n5:2380
      - --listen-nats-urls=nats://0.0.0.0:4222
      - --nats-guests
      - --insecure-listen
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --log-format=json
    volumes: ['n5:/data', 'backups:/backups']
    ports: ['127.0.0.1:52379:2379', '127.0.0.1:2385:2381', '127.0.0.1:4226:4222']

volumes:
  n1:
  n2:
  n3:
  n4:
  n5:
  backups:

secrets:
  peer-key:
    file: ./peer.key
