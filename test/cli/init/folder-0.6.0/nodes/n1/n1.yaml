# The flags of quorate serve for n1. docs/reference/flags.md lists them all.
name: n1
cluster-name: quorate
initial-members: n1
initial-cluster-state: new
data-dir: /var/lib/quorate/n1
backup-dir: /var/backups/quorate
auto-compaction-retention: 1h
listen-metrics-urls: http://127.0.0.1:2381
servers: nats://127.0.0.1:4222
nats-user: quorate-node
nats-password: 7c8cfcb693555a7996ca5d9e90f41c4ff9602739b29c1db3
peer-key-file: /etc/quorate/peer.key
