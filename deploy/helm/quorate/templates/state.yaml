{{- $name := include "quorate.name" . }}
# The pods record their cluster here, and in a Secret that outlives the installation.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-state
  labels: {{- include "quorate.labels" $ | nindent 4 }}
{{- /* What that Secret says is void once the claims are gone. `helm template` cannot tell, and finds no Secret. */}}
{{- $isLeftOver := and .Release.IsInstall (or (lookup "v1" "Secret" .Release.Namespace (print $name "-cluster")) (lookup "v1" "Secret" .Release.Namespace (print $name "-peer-key"))) }}
{{- $isVoid := $isLeftOver }}
{{- if $isLeftOver }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name }}
{{- $isVoid = false }}
{{- end }}
{{- end }}
{{- else if .Release.IsUpgrade }}
{{- /* The pods remove the entry once they have a cluster. An upgrade that mends a failed installation must keep it. */}}
{{- $isVoid = dig "data" "installed-without-claims" "" (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-state")) }}
{{- end }}
{{- if $isVoid }}
data: { installed-without-claims: 'true' }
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
