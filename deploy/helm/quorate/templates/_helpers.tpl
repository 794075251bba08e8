{{/* The StatefulSet's name. The pods find the other objects by it. */}}
{{- define "quorate.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name)) }}
{{- end }}

{{/* One label, as in the manifest of 0.1.0: a StatefulSet's selector cannot change. */}}
{{- define "quorate.selector" -}}
app.kubernetes.io/name: {{ include "quorate.name" . }}
{{- end }}

{{- define "quorate.labels" -}}
{{ include "quorate.selector" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* What the members' container and that of the test share. */}}
{{- define "quorate.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- with .Values.externalNats.existingSecret }}
envFrom:
  - secretRef: { name: {{ quote . }}, optional: true }
{{- end }}
{{- end }}

{{- define "quorate.pod" -}}
# Variables for a Service named quorate-… would be taken for flags.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ toYaml (dict $key $value) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The ports for clients, by name. */}}
{{- define "quorate.clientPorts" -}}
{{ if not .Values.externalNats.servers }}nats: 4222{{ end }}
{{ if .Values.etcdApi.enabled }}client: 2379{{ end }}
{{- end }}

{{/* A Service's ports, from a dict of names and numbers. A NATS server speaks first, so a mesh must not wait to guess the protocol. */}}
{{- define "quorate.servicePorts" -}}
{{- range $port, $number := . }}
- { name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }}{{ if has $port (list "nats" "peer") }}, appProtocol: tcp{{ end }} }
{{- end }}
{{- end }}

{{/* The Secrets that the pods fill, as a list. */}}
{{- define "quorate.drawnSecrets" -}}
{{- $name := include "quorate.name" . }}
- {{ $name }}-cluster
{{ if not .Values.peerKey.existingSecret }}- {{ $name }}-peer-key{{ end }}
{{ if not .Values.externalNats.servers }}- {{ $name }}-client{{ end }}
{{ if and .Values.auth.enabled (not .Values.auth.existingSecret) }}- {{ $name }}-users{{ end }}
{{- end }}

{{- define "quorate.usersSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-users" (include "quorate.name" .)) }}
{{- end }}

{{/* Without a certificate from the values, the pods make their own. */}}
{{- define "quorate.natsScheme" -}}
{{ if and .Values.insecureListen (not .Values.tls.existingSecret) }}nats{{ else }}tls{{ end }}
{{- end }}

{{- define "quorate.etcdScheme" -}}
{{ if .Values.tls.existingSecret }}https{{ else }}http{{ end }}
{{- end }}
