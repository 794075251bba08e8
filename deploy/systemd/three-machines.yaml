# Three machines, on which each node runs a NATS server of its own. Put in your addresses, and save the same file as
# /etc/quorate/n1.yaml on the first, n2.yaml on the second and n3.yaml on the third. docs/systemd.md has the steps.
initial-cluster: n1=https://10.0.0.1:2380,n2=https://10.0.0.2:2380,n3=https://10.0.0.3:2380
# Change to `existing` once the cluster runs, so that nodes which lost their disks never found another.
initial-cluster-state: new
# With TLS, for the holders of the key only.
listen-peer-urls: https://0.0.0.0:2380
peer-key-file: /etc/quorate/peer.key
# Every program on this machine can read and write here. example.yaml shows TLS, for clients elsewhere.
listen-client-urls: http://127.0.0.1:2379
listen-metrics-urls: http://127.0.0.1:2381
# Another path must be added to ReadWritePaths in the unit.
backup-dir: /var/backups/quorate
