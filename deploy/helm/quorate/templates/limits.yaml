{{- if .Values.limits }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" . }}-limits
  labels: {{- include "quorate.labels" . | nindent 4 }}
data:
  limits.yaml: {{ toJson .Values.limits | quote }}
{{- end }}
