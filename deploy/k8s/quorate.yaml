# Three nodes of Quorate in the namespace of your choice, beside a NATS cluster of three (here: nats-0 to nats-2 below the headless
# service nats-headless, as NATS's own Helm chart makes it, with config.merge.ping_interval: "1s").
#
#   docker build -t quorate:0.1.0 -f deploy/Dockerfile .
#   kubectl create secret generic quorate-peer-key --from-literal=peer.key="$(openssl rand -hex 32)"
#   kubectl create secret generic quorate-nats --from-literal=QUORATE_NATS_USER=node --from-literal=QUORATE_NATS_PASSWORD=…
#   kubectl create configmap quorate-bootstrap --from-literal=QUORATE_INITIAL_CLUSTER_STATE=new
#   kubectl apply -f deploy/k8s/quorate.yaml
#   kubectl rollout status statefulset quorate && kubectl delete configmap quorate-bootstrap
#
# Pods found a cluster only while quorate-bootstrap exists. Without it, empty pods wait for the existing cluster.
#
# More members:  kubectl scale statefulset quorate --replicas=5
# One fewer:     quoratectl member remove quorate-4
#                kubectl scale statefulset quorate --replicas=4 && kubectl delete pvc data-quorate-4
# A lost disk:   quoratectl member replace quorate-1, as the pod's log says
#
# The lines marked #: enable the etcd API (docs/etcd-api.md); sed 's/#: //' removes the marks. It needs a secret
# quorate-door with tls.crt and tls.key, valid for *.quorate and *.quorate.NAMESPACE.svc, and ca.crt, which signed the
# clients' certificates. Clients connect to https://quorate-0.quorate:2379 and so on.
#
# The lines marked #backup: enable scheduled backups (docs/backup.md); sed 's/#backup: //' removes the marks. They need
# a ReadWriteMany claim quorate-backups that user 1000 can write, best on other storage than the data.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
data:
  QUORATE_INITIAL_CLUSTER_STATE: existing
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
spec:
  # Nodes find each other through NATS; this is for scraping them, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: quorate }
  ports:
    #: - { name: client, port: 2379, targetPort: client }
    - name: metrics
      port: 2381
      targetPort: metrics
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
spec:
  # Two of three are a quorum.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: { app.kubernetes.io/name: quorate }
spec:
  serviceName: quorate
  replicas: 3
  # A cluster bootstraps only when all initial members run: started in turn, they would wait for ever.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
  template:
    metadata:
      labels: { app.kubernetes.io/name: quorate }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '2381'
    spec:
      # Handing over and draining takes seconds.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app.kubernetes.io/name: quorate }
      containers:
        - name: quorate
          image: quorate:0.1.0
          args:
            - serve
            - --name=$(POD_NAME)
            # These found the cluster, and further pods join it. The list stays as it is when the set is scaled.
            - --initial-members=quorate-0,quorate-1,quorate-2
            - --join
            - --servers=nats://nats-0.nats-headless:4222,nats://nats-1.nats-headless:4222,nats://nats-2.nats-headless:4222
            - --data-dir=/data/$(POD_NAME)
            #backup: - --backup-dir=/backups
            - --peer-key-file=/etc/quorate/peer.key
            #: - --listen-client-urls=https://0.0.0.0:2379
            #: - --advertise-client-urls=https://$(POD_NAME).quorate:2379
            #: - --cert-file=/etc/quorate-door/tls.crt
            #: - --key-file=/etc/quorate-door/tls.key
            #: - --trusted-ca-file=/etc/quorate-door/ca.crt
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --log-format=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          envFrom:
            # The later source wins.
            - configMapRef: { name: quorate }
            - configMapRef: { name: quorate-bootstrap, optional: true }
            - secretRef: { name: quorate-nats, optional: true }
          ports:
            #: - { name: client, containerPort: 2379 }
            - name: metrics
              containerPort: 2381
          # Waiting for NATS, for its cluster or for a quorum is no reason to be restarted; not answering is.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A rolling update goes on to the next node once this one has a leader and reads through a quorum.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            #: - { name: door, mountPath: /etc/quorate-door, readOnly: true }
            - { name: data, mountPath: /data }
            #backup: - { name: backups, mountPath: /backups }
            - { name: peer-key, mountPath: /etc/quorate, readOnly: true }
      volumes:
        #backup: - { name: backups, persistentVolumeClaim: { claimName: quorate-backups } }
        #: - { name: door, secret: { secretName: quorate-door, defaultMode: 288 } }
        - name: peer-key
          secret:
            secretName: quorate-peer-key
            defaultMode: 288 # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
