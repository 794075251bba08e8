{{- $name := include "quorate.name" . }}
{{- with .Values }}
{{- $domain := printf "%s.$(POD_NAMESPACE).svc" $name }}
{{- $ports := include "quorate.clientPorts" $ | fromYaml }}
{{- $secrets := dict "peer-key" .peerKey.existingSecret "tls" .tls.existingSecret "nats" .externalNats.filesSecret "passwords" .auth.existingSecret }}
{{- $annotations := dict "prometheus.io/scrape" "true" "prometheus.io/port" "2381" }}
{{- if .auth.enabled }}
{{- $_ := set $annotations "checksum/users" (toJson .auth | sha256sum) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .replicas }}
  # No member is ready without the others.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .minReadySeconds }}
  updateStrategy:
    {{- if eq ((.updateStrategy).type | default "") "OnDelete" }}
    type: OnDelete
    rollingUpdate: null
    {{- else }}
    type: RollingUpdate
    # Without a partition, a pod that is deleted during a rollout would come back with the old values.
    rollingUpdate: { partition: {{ ((.updateStrategy).rollingUpdate).partition | default 0 }} }
    {{- end }}
  selector:
    matchLabels: { {{ include "quorate.selector" $ }} }
  template:
    metadata:
      labels: {{- merge (include "quorate.labels" $ | fromYaml) .podLabels | toYaml | nindent 8 }}
      annotations: {{- merge dict .podAnnotations $annotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      # A surplus member waits up to 45 s for its removal.
      terminationGracePeriodSeconds: 60
      {{- include "quorate.pod" $ | nindent 6 }}
      {{- with .affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "kubernetes.io/hostname" .spread.nodes "topology.kubernetes.io/zone" .spread.zones }}
        {{- if ne $rule "none" }}
        - maxSkew: 1
          topologyKey: {{ $key }}
          whenUnsatisfiable: {{ eq $rule "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { {{ include "quorate.selector" $ }} }
        {{- end }}
        {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" $ | nindent 10 }}
          args:
            - pod
            - --name=$(POD_NAME)
            - --cluster-name={{ .clusterName }}
            - --data-dir=/data/$(POD_NAME)
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --log-format=json
            {{- if .externalNats.servers }}
            - --servers={{ join "," .externalNats.servers }}
            {{- else }}
            - --peer-domain={{ $domain }}
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-nats-urls={{ include "quorate.natsScheme" $ }}://0.0.0.0:4222
            {{- end }}
            {{- if .peerKey.existingSecret }}
            - --peer-key-file=/etc/quorate/peer-key/peer.key
            {{- end }}
            {{- if .etcdApi.enabled }}
            - --listen-client-urls={{ include "quorate.etcdScheme" $ }}://0.0.0.0:2379
            - --advertise-client-urls={{ include "quorate.etcdScheme" $ }}://$(POD_NAME).{{ $domain }}:2379
            {{- end }}
            {{- if .tls.existingSecret }}
            - --cert-file=/etc/quorate/tls/tls.crt
            - --key-file=/etc/quorate/tls/tls.key
            {{- end }}
            {{- if or .insecureListen (and .etcdApi.enabled (not .tls.existingSecret)) }}
            - --insecure-listen
            {{- end }}
            {{- if .etcdApi.clientCertAuth }}
            - --trusted-ca-file=/etc/quorate/tls/ca.crt
            - --client-cert-auth
            {{- end }}
            {{- if .auth.enabled }}
            - --users-file=/etc/quorate/users/users.json
            {{- end }}
            {{- if .backups.enabled }}
            - --backup-dir=/backups
            - --backup-interval={{ .backups.interval }}
            - --backup-keep={{ .backups.keep }}
            {{- if .backups.archive }}
            - --archive={{ .backups.archive }}
            - --archive-bytes={{ .backups.archiveBytes }}
            {{- end }}
            {{- end }}
            {{- if .limits }}
            - --limits-file=/etc/quorate/limits/limits.yaml
            {{- end }}
            {{- if .restore.file }}
            - {{ printf "--restore-file=%s" .restore.file | quote }}
            - --bump-revision={{ int64 .restore.bumpRevision }}
            {{- with .restore.toRevision }}
            - --to-revision={{ int64 . }}
            {{- end }}
            {{- with .restore.toTime }}
            - {{ printf "--to-time=%s" . | quote }}
            {{- end }}
            {{- with .restore.clusterId }}
            - --cluster-id={{ . }}
            {{- end }}
            {{- with .restore.olderThan }}
            - --older-than={{ . }}
            {{- end }}
            {{- end }}
            {{- with .restore.replaces }}
            - --replace-cluster={{ . }}
            {{- end }}
            {{- with (.volumes).movedFrom }}
            - --moved-from={{ . }}
            {{- end }}
            {{- with (.volumes).copiedFrom }}
            - --copied-from={{ . }}
            {{- end }}
            {{- range .extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            {{- if .externalNats.servers }}
            - { name: QUORATECTL_SERVERS, value: {{ join "," .externalNats.servers | quote }} }
            - { name: QUORATECTL_CLUSTER_NAME, value: {{ quote .clusterName }} }
            {{- else }}
            - { name: QUORATECTL_DATA_DIR, value: /data/$(POD_NAME) }
            {{- end }}
            {{- with .extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- range $port, $number := merge (dict "metrics" 2381) $ports }}
            - { name: {{ $port }}, containerPort: {{ $number }} }
            {{- end }}
            {{- if not .externalNats.servers }}
            - { name: peer, containerPort: 2380 }
            {{- end }}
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
          resources: {{- toYaml .resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if .backups.enabled }}
            - { name: backups, mountPath: /backups }
            {{- end }}
            {{- range $volume, $isUsed := merge (dict "users" .auth.enabled "limits" (not (empty .limits))) $secrets }}
            {{- if $isUsed }}
            - { name: {{ $volume }}, mountPath: /etc/quorate/{{ $volume }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- with .extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if .backups.enabled }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ .backups.existingClaim | default (printf "%s-backups" $name) | quote }} }
        {{- end }}
        {{- if .auth.enabled }}
        - { name: users, configMap: { name: {{ $name }}-users } }
        {{- end }}
        {{- if .limits }}
        - { name: limits, configMap: { name: {{ $name }}-limits } }
        {{- end }}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - { name: {{ $volume }}, secret: { secretName: {{ quote $secret }}, defaultMode: 288 } } # 0440
        {{- end }}
        {{- end }}
        {{- with .extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .persistence.size }} }
{{- end }}
