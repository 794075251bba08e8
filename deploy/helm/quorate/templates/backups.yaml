{{- $name := include "quorate.name" . }}
{{- if and .Values.backups.enabled (not .Values.backups.existingClaim) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  # It lacks the members' label, so that deleting their claims by label spares it.
  name: {{ $name }}-backups
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [{{ .Values.backups.accessMode }}]
  {{- with .Values.backups.storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: { storage: {{ .Values.backups.size }} }
{{- end }}
