{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "perdure.fullname" . }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "perdure.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "perdure.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: node
      path: /metrics
      interval: {{ quote .Values.serviceMonitor.interval }}
      # The operator would replace the label `service` with the name of the Kubernetes Service.
      honorLabels: true
      {{- with .Values.tls.nodeSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ default (include "perdure.fullname" $) $.Values.serviceMonitor.serverName | quote }}
        ca: {secret: {name: {{ quote . }}, key: ca.crt}}
        cert: {secret: {name: {{ quote . }}, key: tls.crt}}
        keySecret: {name: {{ quote . }}, key: tls.key}
      {{- end }}
{{- end }}
