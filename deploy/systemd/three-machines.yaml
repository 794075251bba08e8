# Three machines, on which each node runs a NATS server of its own. Put in your addresses, and save the same file as
# /etc/quorate/n1.yaml on the first, n2.yaml on the second and n3.yaml on the third. quorate init writes such files.
initial-cluster: n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380,n3=https://10.0.0.3:2380
# With TLS, for the holders of the key only.
listen-peer-urls: https://0.0.0.0:2380
# Only the node's user may read it: install -o quorate -m 600 peer.key /etc/quorate/
peer-key-file: /etc/quorate/peer.key
# Every program on this machine can read and write here. example.yaml shows TLS, for clients elsewhere.
listen-client-urls: http://127.0.0.1:2379
# Without compaction, old revisions fill the store.
auto-compaction-retention: 1h
listen-metrics-urls: http://127.0.0.1:2381
# Create it before the start: install -d -o quorate -m 700 /var/backups/quorate
# Another path must be added to ReadWritePaths in the unit.
backup-dir: /var/backups/quorate
