# Three members of Quorate, beside your NATS servers. See "Without Helm" in deploy/helm/quorate/README.md.
# Rendered by `npm run manifests` from sources with the digest 692474526f44.
---
# Source: quorate/templates/disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }

---
# Source: quorate/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
---
# Source: quorate/templates/state.yaml
# The pods fill it.
apiVersion: v1
kind: Secret
metadata:
  name: quorate-cluster
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations: { helm.sh/resource-policy: keep }
---
# Source: quorate/templates/state.yaml
# The pods fill it.
apiVersion: v1
kind: Secret
metadata:
  name: quorate-peer-key
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
  annotations: { helm.sh/resource-policy: keep }

---
# Source: quorate/templates/state.yaml
# The pods record their cluster here, and in a Secret that outlives the installation.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-state
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
---
# Source: quorate/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [quorate]
    verbs: [get]
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [quorate-state]
    verbs: [get, patch]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [quorate-cluster, quorate-peer-key]
    verbs: [get, patch]
---
# Source: quorate/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: quorate }
subjects:
  - { kind: ServiceAccount, name: quorate }

---
# Source: quorate/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  # Members reach each other, and are scraped, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: quorate }
  ports:
    - { name: metrics, port: 2381, targetPort: metrics }

---
# Source: quorate/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels:
    app.kubernetes.io/name: quorate
    app.kubernetes.io/instance: "quorate"
spec:
  serviceName: quorate
  replicas: 3
  # No member is ready without the others.
  podManagementPolicy: Parallel
  minReadySeconds: 30
  updateStrategy:
    type: RollingUpdate
    # Without a partition, a pod that is deleted during a rollout would come back with the old values.
    rollingUpdate: { partition: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: quorate
        app.kubernetes.io/name: quorate
      annotations:
        prometheus.io/port: "2381"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: quorate
      automountServiceAccountToken: true
      # A surplus member waits up to 45 s for its removal.
      terminationGracePeriodSeconds: 60
      # Variables for a Service named quorate-… would be taken for flags.
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: quorate }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: quorate }
      containers:
        - name: quorate
          image: "localhost/quorate:0.12.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          envFrom:
            - secretRef: { name: "quorate-nats", optional: true }
          args:
            - pod
            - --name=$(POD_NAME)
            - --cluster-name=quorate
            - --data-dir=/data/$(POD_NAME)
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --log-format=json
            - --servers=nats://nats-0.nats-headless:4222,nats://nats-1.nats-headless:4222,nats://nats-2.nats-headless:4222
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: QUORATECTL_SERVERS, value: "nats://nats-0.nats-headless:4222,nats://nats-1.nats-headless:4222,nats://nats-2.nats-headless:4222" }
            - { name: QUORATECTL_CLUSTER_NAME, value: "quorate" }
          ports:
            - { name: metrics, containerPort: 2381 }
          # Nothing listens while a backup is restored, which may take an hour.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # Waiting for NATS, for its cluster or for a quorum is no reason to be restarted; not answering is.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A rolling update goes on once this member votes, reads through a quorum, and hears the others that run.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 512Mi
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
