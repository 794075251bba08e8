{{- $name := include "quorate.name" . }}
{{- $labels := include "quorate.labels" . | fromYaml }}
{{- /* The alerts and the dashboard tell clusters apart by their job. */}}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge dict $labels .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: { {{ include "quorate.selector" . }} }
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- merge dict $labels .Values.alerts.labels | toYaml | nindent 4 }}
{{- $rules := .Files.Get "files/alerts.yaml" | required "the chart lacks files/alerts.yaml: use the packed chart, or a clone" }}
spec: {{- $rules | replace `job="quorate"` (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge dict $labels .Values.dashboard.labels | toYaml | nindent 4 }}
data:
  quorate.json: {{ .Files.Get "files/dashboard.json" | required "the chart lacks files/dashboard.json: use the packed chart, or a clone" | quote }}
{{- end }}
