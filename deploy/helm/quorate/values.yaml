# README.md explains these, and values.schema.json checks them.

# The number of members. 0 stops them all, and removes none.
replicas: 3

image:
  repository: localhost/quorate
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# These three cannot change after the installation.
fullnameOverride: ''
clusterName: quorate
persistence:
  size: 8Gi
  storageClass: ''

peerKey:
  # A Secret with the key peer.key. Default: the pods draw one.
  existingSecret: ''

externalNats:
  # Your NATS servers. Default: each member runs its own.
  # Give Quorate's account a route of its own on each of them (NATS 2.10 or newer; see docs/shared-nats.md):
  #   cluster { accounts: [quorate] }
  servers: []
  # A Secret of variables, such as QUORATE_NATS_USER and QUORATE_NATS_PASSWORD. It may be missing.
  existingSecret: ''
  # A Secret that is mounted at /etc/quorate/nats, for the files that those variables name.
  filesSecret: ''

etcdApi:
  enabled: false
  # Serve it without tls.existingSecret. NATS clients may then leave TLS out too.
  allowPlaintext: false
  # Clients need a certificate that ca.crt has signed. Its common name is their user.
  clientCertAuth: false

tls:
  # A Secret with tls.crt, tls.key and ca.crt, for the etcd API and for clients of the members' own NATS servers.
  # Default: the pods make a certificate for NATS clients.
  existingSecret: ''

# True serves NATS clients without TLS, and the etcd API without users. Default: false.
insecureListen:

auth:
  enabled: false
  # A Secret with a password for root and for each user, under their names. Default: the pods draw them.
  existingSecret: ''
  # shop: [{ prefix: /shop/, access: readwrite }]
  roles: {}
  # alice: { roles: [shop] }
  users: {}

backups:
  enabled: false
  interval: 6h
  keep: 8
  # How long every change is archived, such as 7d, so that any moment can be restored. Default: no archive.
  archive: ''
  # For each member. The claim must hold this for all members, and the backups.
  archiveBytes: 4Gi
  # A claim that all pods can mount. Default: the chart makes one, with the next three values.
  existingClaim: ''
  size: 32Gi
  storageClass: ''
  accessMode: ReadWriteMany

restore:
  # A backup to found the cluster from, or the directory /backups, as a path in the pods.
  file: ''
  # With a directory: the revision to restore (0 is the last), or a time such as 2026-12-25T14:05:00Z.
  toRevision: 0
  toTime: ''
  # With a directory: the cluster whose files are restored. Default: the only one, or the one that is replaced.
  clusterId: ''
  # If clusterId is not the newest cluster in the directory: the id of the newest, as a confirmation.
  olderThan: ''
  # The id of the recorded cluster, which is given up. Its data are set aside until the new cluster serves.
  replaces: ''
  bumpRevision: 1000000000

# For volumes that come from another namespace: its name, in one of the two.
volumes:
  # The cluster goes on here. Its pods there must have stopped for good.
  movedFrom: ''
  # The volumes become an independent cluster, with a new id and key.
  copiedFrom: ''

service:
  # Of the clients' Service.
  type: ClusterIP
  annotations: {}
  # Of the members' Service, which is always headless.
  headlessAnnotations: {}

# By docs/planning.md, the request covers 50 MiB of keys and leases, and puts are refused at 448 MiB.
resources:
  requests: { cpu: 100m, memory: 512Mi }
  limits: { memory: 2Gi }

# Each is required, preferred or none.
spread:
  nodes: required
  zones: preferred

networkPolicy:
  enabled: false
  # Who may reach the clients' ports, and who the metrics. An empty list is nobody.
  clients: [{ podSelector: {} }]
  metrics: [{ namespaceSelector: {} }]

serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
alerts:
  enabled: false
  labels: {}
dashboard:
  enabled: false
  labels: { grafana_dashboard: '1' }

# The StatefulSet's. With OnDelete, you restart the pods yourself.
updateStrategy:
  type: RollingUpdate
upgrade:
  # Helm refuses an upgrade that could stop a second member, unless this is true.
  whileMemberIsDown: false
  # Makes every rollout wait while a member is down. It takes the right to create a ValidatingAdmissionPolicy.
  admissionPolicy: false

# The pause between two pods of a rolling update. CoreDNS may give out a pod's old address for 30 s.
minReadySeconds: 30

# The content of --limits-file, such as { prefixes: { /tenants/*/: { bytes: 100MiB } } }.
limits: {}

# Further flags of `quorate serve`, such as --auto-compaction-retention=1h.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
priorityClassName: ''
nodeSelector: {}
tolerations: []
affinity: {}
