{{- $name := include "quorate.name" . }}
{{- $ports := include "quorate.clientPorts" . | fromYaml }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
  {{- with (.Values.service).headlessAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  # Members reach each other, and are scraped, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "quorate.selector" . }} }
  ports:
    {{- include "quorate.servicePorts" (merge (dict "metrics" 2381) $ports) | trim | nindent 4 }}
    {{- if not .Values.externalNats.servers }}
    {{- include "quorate.servicePorts" (dict "peer" 2380) | trim | nindent 4 }}
    {{- end }}
{{- if $ports }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-client
  labels: {{- include "quorate.labels" $ | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector: { {{ include "quorate.selector" . }} }
  ports: {{- include "quorate.servicePorts" $ports | trim | nindent 4 }}
{{- end }}
