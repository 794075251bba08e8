{{- /* The StatefulSet's controller stops pods from the last one down, and does not look whether an earlier one is ready. */}}
{{- $name := include "quorate.name" . }}
{{- $isGuarded := not (.Values.upgrade).whileMemberIsDown }}
{{- $set := and .Release.IsUpgrade $isGuarded .Values.replicas (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- if $set }}
{{- $count := int $set.spec.replicas }}
{{- $stopsPods := or (ne ((.Values.updateStrategy).type | default "") "OnDelete") (lt (int .Values.replicas) $count) }}
{{- $down := list }}
{{- $ready := 0 }}
{{- /* A ready pod after one that is down would be stopped first. Otherwise the rollout mends the last pods, or waits for them. */}}
{{- $isAtRisk := false }}
{{- range until $count }}
{{- $podName := printf "%s-%d" $name . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range ($pod.status).conditions }}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp)) }}
{{- end }}
{{- if $isReady }}
{{- $ready = add1 $ready }}
{{- $isAtRisk = not (empty $down) }}
{{- else }}
{{- $down = append $down $podName }}
{{- end }}
{{- end }}
{{- /* Without a majority there is no quorum to lose, and the upgrade may be the cure. */}}
{{- if and $stopsPods $isAtRisk (gt (mul 2 $ready) $count) }}
{{- fail (printf "not ready: %s. This upgrade could stop another member and cause a loss of quorum. Fix that first, or set upgrade.whileMemberIsDown=true for this one upgrade" (join ", " $down)) }}
{{- end }}
{{- end }}
