{{- $name := include "quorate.name" . }}
# The pods record here that the cluster was founded. Emptying it allows empty pods to found another.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-state
  labels: {{- include "quorate.labels" $ | nindent 4 }}
{{- range include "quorate.drawnSecrets" . | fromYamlArray }}
---
# The pods fill it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ . }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
{{- end }}
