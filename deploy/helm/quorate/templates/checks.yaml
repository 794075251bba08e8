{{- /* Refuses values that contradict each other. The schema checks each one alone. */}}
{{- $name := include "quorate.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
{{- fail (printf "%q is not a valid StatefulSet and Service name: set fullnameOverride to at most 52 characters of a-z, 0-9 and -, starting with a letter" $name) }}
{{- end }}
{{- with .Values }}
{{- if and .etcdApi.enabled (not .tls.existingSecret) (not .etcdApi.allowPlaintext) }}
{{- fail "etcdApi.enabled needs tls.existingSecret, or etcdApi.allowPlaintext=true" }}
{{- end }}
{{- if and .etcdApi.enabled .tls.existingSecret (not (or .auth.enabled .etcdApi.clientCertAuth .insecureListen)) }}
{{- fail "anyone who reaches the etcd API could read and write: set auth.enabled=true or etcdApi.clientCertAuth=true. On a trusted network, set insecureListen=true" }}
{{- end }}
{{- if and .etcdApi.clientCertAuth (not (and .etcdApi.enabled .tls.existingSecret)) }}
{{- fail "etcdApi.clientCertAuth needs etcdApi.enabled and tls.existingSecret" }}
{{- end }}
{{- if and .tls.existingSecret .externalNats.servers (not .etcdApi.enabled) }}
{{- fail "tls.existingSecret would protect nothing: set etcdApi.enabled. Certificates for external NATS servers belong in externalNats.filesSecret" }}
{{- end }}
{{- if and (or .externalNats.existingSecret .externalNats.filesSecret) (not .externalNats.servers) }}
{{- fail "externalNats.existingSecret and externalNats.filesSecret need externalNats.servers" }}
{{- end }}
{{- if and (or .auth.users .auth.roles .auth.existingSecret) (not .auth.enabled) }}
{{- fail "auth.users, auth.roles and auth.existingSecret need auth.enabled=true" }}
{{- end }}
{{- if or (hasKey .auth.users "root") (hasKey .auth.roles "root") }}
{{- fail "the user root and the role root always exist: leave them out of auth.users and auth.roles" }}
{{- end }}
{{- range $user, $_ := .auth.users }}
{{- range without .roles "root" }}
{{- if not (hasKey $.Values.auth.roles .) }}
{{- fail (printf "auth.users.%s has the role %q: add it to auth.roles" $user .) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (or .restore.toRevision .restore.toTime .restore.clusterId) (not .restore.file) }}
{{- fail "restore.toRevision, restore.toTime and restore.clusterId need restore.file=/backups" }}
{{- end }}
{{- if and .restore.olderThan (not .restore.clusterId) }}
{{- fail "restore.olderThan needs restore.clusterId" }}
{{- end }}
{{- if and (.volumes).copiedFrom (eq (.volumes).copiedFrom ((.volumes).movedFrom | default "")) }}
{{- fail "volumes.copiedFrom and volumes.movedFrom name the same namespace: set only one" }}
{{- end }}
{{- if and (.volumes).copiedFrom .externalNats.servers }}
{{- fail "volumes.copiedFrom cannot be used with externalNats, where the copy would answer the original's clients: restore a backup with another clusterName instead" }}
{{- end }}
{{- if and (eq ((.updateStrategy).type | default "") "OnDelete") (.updateStrategy).rollingUpdate }}
{{- fail "updateStrategy.rollingUpdate needs updateStrategy.type=RollingUpdate" }}
{{- end }}
{{- if and .backups.archive (not .backups.enabled) }}
{{- fail "backups.archive needs backups.enabled=true" }}
{{- end }}
{{- if and (or .backups.existingClaim (hasPrefix "/backups/" (print .restore.file "/"))) (not .backups.enabled) }}
{{- fail "backups.existingClaim, and a restore.file in /backups, need backups.enabled=true" }}
{{- end }}
{{- if and .alerts.enabled (not .serviceMonitor.enabled) }}
{{- fail "alerts.enabled needs serviceMonitor.enabled=true: the alert rules select the ServiceMonitor's job" }}
{{- end }}
{{- end }}
