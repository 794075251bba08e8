{{- $name := include "quorate.name" . }}
# The pods record their cluster here, and in a Secret that outlives the installation.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-state
  labels: {{- include "quorate.labels" $ | nindent 4 }}
{{- /* The pods would only wait. `helm template` finds no Secret, so there they do. */}}
{{- $kept := and .Release.IsInstall (lookup "v1" "Secret" .Release.Namespace (print $name "-cluster")) }}
{{- $recorded := dig "data" "cluster" "" ($kept | default dict) | b64dec }}
{{- if and $recorded (ne $recorded .Values.restore.replaces) }}
{{- $hasClaims := false }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- $hasClaims = or $hasClaims (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) }}
{{- end }}
{{- if not $hasClaims }}
{{- fail (printf "cluster %s has run here, and its volume claims are gone. Bring them back, or set restore.replaces to \"%s\", with a backup in restore.file. Without a file, that value begins an empty cluster" $recorded $recorded) }}
{{- end }}
{{- end }}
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
