{{- $name := include "quorate.name" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: { {{ include "quorate.selector" . }} }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { {{ include "quorate.selector" . }} }
    {{- with include "quorate.clientPorts" . | fromYaml }}
    - ports:
        {{- range . }}
        - port: {{ . }}
        {{- end }}
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }}-test }
        {{- with $.Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- end }}
    {{- with .Values.networkPolicy.metrics }}
    - ports:
        - port: 2381
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
