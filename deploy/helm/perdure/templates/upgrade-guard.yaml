{{- /* A StatefulSet with parallel pods updates its highest pod even while a lower one is down. */}}
{{- if .Values.podDisruptionBudget.guardUpgrades }}
{{- if not .Values.podDisruptionBudget.enabled }}
  {{- fail "podDisruptionBudget.guardUpgrades needs podDisruptionBudget.enabled" }}
{{- end }}
{{- $name := printf "%s.%s" (include "perdure.fullname" .) .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "perdure.labels" . | nindent 4 }}
spec:
  paramKind: {apiVersion: policy/v1, kind: PodDisruptionBudget}
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    objectSelector:
      matchLabels:
        {{- include "perdure.selector" . | nindent 8 }}
        perdure/stateful: "true"
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in
        ["system:serviceaccount:kube-system:statefulset-controller", "system:kube-controller-manager"]
    - name: of-a-ready-pod
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.conditions) &&
        oldObject.status.conditions.exists(c, c.type == "Ready" && c.status == "True")
  validations:
    - expression: params.status.currentHealthy >= params.status.expectedPods
      message: another Perdure pod is not ready; repair or delete that pod
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "perdure.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  paramRef:
    name: {{ include "perdure.fullname" . }}
    namespace: {{ quote .Release.Namespace }}
    parameterNotFoundAction: Allow
{{- end }}
