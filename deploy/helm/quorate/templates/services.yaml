{{- $name := include "quorate.name" . }}
{{- $ports := include "quorate.clientPorts" . | fromYaml }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  # Members reach each other, and are scraped, also before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "quorate.selector" . }} }
  ports:
    {{- range $port, $number := merge (dict "metrics" 2381) $ports }}
    - { name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }} }
    {{- end }}
    {{- if not .Values.externalNats.servers }}
    - { name: peer, port: 2380, targetPort: peer }
    {{- end }}
{{- if $ports }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-client
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  selector: { {{ include "quorate.selector" . }} }
  ports:
    {{- range $port, $number := $ports }}
    - { name: {{ $port }}, port: {{ $number }}, targetPort: {{ $port }} }
    {{- end }}
{{- end }}
