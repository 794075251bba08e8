{{- if (.Values.upgrade).admissionPolicy }}
{{- $name := include "quorate.name" . }}
{{- $policy := printf "%s.%s.quorum" $name .Release.Namespace }}
# Keeps the StatefulSet's controller from stopping a ready pod while another one is not ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  paramKind: { apiVersion: apps/v1, kind: StatefulSet }
  matchConstraints:
    objectSelector:
      matchLabels: { {{ include "quorate.selector" . }} }
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [DELETE], resources: [pods] }
  matchConditions:
    - name: by-the-controller
      expression: request.userInfo.username in ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: of-a-ready-pod
      expression: oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: >-
        int(oldObject.metadata.labels['apps.kubernetes.io/pod-index']) >= params.spec.replicas ||
        params.status.?readyReplicas.orValue(0) >= params.spec.replicas
      message: the rollout waits until all members are ready. To continue anyway, set upgrade.whileMemberIsDown=true
---
# Once no binding needs StatefulSets, an API server stops watching them until it restarts, and would judge later
# rollouts by what it saw last. So this binding, which refuses nothing, outlives the override and the release.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}-audit
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: {{ $policy }}
  paramRef: { name: {{ $name }}, namespace: {{ quote .Release.Namespace }}, parameterNotFoundAction: Allow }
  validationActions: [Audit]
{{- if not .Values.upgrade.whileMemberIsDown }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  policyName: {{ $policy }}
  paramRef: { name: {{ $name }}, namespace: {{ quote .Release.Namespace }}, parameterNotFoundAction: Allow }
  validationActions: [Deny]
{{- end }}
{{- end }}
