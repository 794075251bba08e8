{{- $name := include "quorate.name" . }}
{{- if .Values.auth.enabled }}
{{- $accounts := dict "users" (.Values.auth.users | default dict) "roles" (.Values.auth.roles | default dict) }}
{{- if .Values.auth.existingSecret }}
{{- $_ := set $accounts "passwordDirectory" "/etc/quorate/passwords" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-users
  labels: {{- include "quorate.labels" $ | nindent 4 }}
data:
  users.json: {{ toJson $accounts | quote }}
{{- end }}
