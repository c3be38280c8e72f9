{{- range $pool := (include "perdure.pools" . | fromJson).pools }}
{{- $context := dict "root" $ "pool" $pool }}
---
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" $pool.stateful }}
metadata:
  name: {{ $pool.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "perdure.labels" $ | nindent 4 }}
spec:
  replicas: {{ int $pool.replicas }}
  minReadySeconds: {{ int $pool.minReadySeconds }}
  selector:
    matchLabels: {{- include "perdure.poolSelector" $context | nindent 6 }}
  {{- if $pool.stateful }}
  serviceName: {{ include "perdure.fullname" $ }}-nodes
  # No pod is ready without its peers, so they must start together. Updates still go one by one.
  podManagementPolicy: Parallel
  # With the partition, a broken pod that is deleted during an update comes back with the new spec.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  # A scale-down that was interrupted may leave the only copy of some records on its volumes.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $pool.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $pool.persistence.size }}}
  {{- else }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- end }}
  template: {{- include "perdure.podTemplate" $context | nindent 4 }}
{{- end }}
