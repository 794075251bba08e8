{{- $name := include "quorate.name" . }}
{{- with .Values }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: { app.kubernetes.io/name: {{ $name }}-test }
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "quorate.pod" $ | nindent 2 }}
  containers:
    - name: test
      {{- include "quorate.container" $ | nindent 6 }}
      command:
        - /bin/sh
        - -exc
        - |
          quoratectl put "/helm-test/$RUN" "$RUN"
          test "`quoratectl get "/helm-test/$RUN" --print-value-only`" = "$RUN"
          quoratectl del "/helm-test/$RUN"
      env:
        - { name: RUN, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }
        - { name: QUORATECTL_CLUSTER_NAME, value: {{ quote .clusterName }} }
        - { name: QUORATECTL_DIAL_TIMEOUT, value: 20s }
        - { name: QUORATECTL_COMMAND_TIMEOUT, value: 20s }
        {{- if .externalNats.servers }}
        - { name: QUORATECTL_SERVERS, value: {{ join "," .externalNats.servers | quote }} }
        {{- else }}
        - { name: QUORATECTL_SERVERS, value: '{{ include "quorate.natsScheme" $ }}://{{ $name }}-client.{{ $.Release.Namespace }}.svc:4222' }
        - { name: QUORATECTL_INBOX_PREFIX, value: _INBOX.app }
        - { name: QUORATECTL_NATS_USER, value: app }
        - { name: QUORATECTL_NATS_PASSWORD, valueFrom: { secretKeyRef: { name: {{ $name }}-client, key: nats-password } } }
        {{- if eq (include "quorate.natsScheme" $) "tls" }}
        - { name: QUORATECTL_CACERT, value: /etc/quorate/nats/ca.crt }
        {{- end }}
        {{- end }}
        {{- if .auth.enabled }}
        - { name: QUORATECTL_USER, value: root }
        - { name: QUORATECTL_PASSWORD, valueFrom: { secretKeyRef: { name: {{ include "quorate.usersSecret" $ | quote }}, key: root } } }
        {{- end }}
      resources:
        requests: { cpu: 50m, memory: 128Mi }
        limits: { memory: 256Mi }
  {{- with empty .externalNats.servers | ternary (.tls.existingSecret | default (print $name "-client")) .externalNats.filesSecret }}
      volumeMounts:
        - { name: nats, mountPath: /etc/quorate/nats, readOnly: true }
  volumes:
    - { name: nats, secret: { secretName: {{ quote . }} } }
  {{- end }}
{{- end }}
