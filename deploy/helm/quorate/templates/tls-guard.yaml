{{- /* An upgrade must not lock out the clients of a port without TLS, unless a value asks for TLS. */}}
{{- $isUndecided := and (kindIs "invalid" .Values.insecureListen) (not .Values.tls.existingSecret) (not .Values.externalNats.servers) }}
{{- $name := include "quorate.name" . }}
{{- $set := and .Release.IsUpgrade $isUndecided (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if and $set (contains "--listen-nats-urls=nats://" (toJson $set.spec.template.spec.containers)) }}
{{- fail (printf "NATS clients connect without TLS now, and this upgrade would require it. To keep them working, set insecureListen=true. To require TLS, set insecureListen=false, and give the clients tls:// addresses and ca.crt from the Secret %s-client" $name) }}
{{- end }}
