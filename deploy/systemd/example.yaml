# /etc/quorate/n1.yaml for a node on NATS servers that you run: flags of quorate serve as keys; docs/reference/flags.md has them all.
initial-members: [n1, n2, n3]
# A node that is not listed above joins the running cluster.
join: true
servers:
  - nats://10.0.0.1:4222
  - nats://10.0.0.2:4222
  - nats://10.0.0.3:4222
# Only the node's user may read it: install -o quorate -m 600 peer.key /etc/quorate/
peer-key-file: /etc/quorate/peer.key
# Without compaction, old revisions fill the store.
auto-compaction-retention: 1h
listen-metrics-urls: http://127.0.0.1:2381
# Create it before the start, best on another disk: install -d -o quorate -m 700 /var/backups/quorate
# Another path must be added to ReadWritePaths in the unit.
backup-dir: /var/backups/quorate
backup-interval: 6h
backup-keep: 8
# etcd clients (docs/etcd-api.md): any client with a certificate of that authority can read and write. sed 's/#: //'
# removes the marks.
#: listen-client-urls: https://10.0.0.1:2379
#: cert-file: /etc/quorate/server.crt
#: key-file: /etc/quorate/server.key
#: trusted-ca-file: /etc/quorate/clients-ca.crt
