{{- $name := include "quorate.name" . }}
# The pods record their cluster here, and in a Secret that outlives the installation.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-state
  labels: {{- include "quorate.labels" $ | nindent 4 }}
{{- /* What that Secret says is void once the claims are gone. `helm template` cannot tell, and finds no Secret. */}}
{{- $isLeftOver := and .Release.IsInstall (or (lookup "v1" "Secret" .Release.Namespace (print $name "-cluster")) (lookup "v1" "Secret" .Release.Namespace (print $name "-peer-key"))) }}
{{- if $isLeftOver }}
{{- $hasClaims := false }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- $hasClaims = or $hasClaims (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) }}
{{- end }}
{{- if not $hasClaims }}
data: { installed-without-claims: 'true' }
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
