{{/* Each template here takes a dict of "root" and "pool", one item of perdure.pools. */}}

{{- define "perdure.poolSelector" -}}
{{ include "perdure.selector" .root }}
app.kubernetes.io/component: {{ .pool.component | quote }}
{{- end -}}

{{/* A stateless pod has nothing to move, and must not wait long for a cluster that is uninstalled. */}}
{{- define "perdure.leaveSeconds" -}}
{{- ternary .pool.leave.timeoutSeconds (min .pool.leave.timeoutSeconds 15) .pool.stateful | int -}}
{{- end -}}

{{/* JSON of the settings that are the same for all pods of the pool. */}}
{{- define "perdure.settings" -}}
{{- $values := .root.Values -}}
{{- $pool := .pool -}}
{{- $fullname := include "perdure.fullname" .root -}}
{{- $replication := toString (int $values.replication.copies) -}}
{{- if gt (int $values.replication.zones) 1 -}}
  {{- $replication = printf "{node: %s, zone: %d}" $replication (int $values.replication.zones) -}}
{{- end -}}
{{/* --rejoin renames the data directory, so it must not be the mount point. */}}
{{- $own := dict "data-dir" "/var/lib/perdure/data" "node" ":5122" "cluster-name" $fullname "roles" (join "," $pool.roles)
      "partitions" $values.partitions "replication" $replication "secret-file" "/etc/perdure/cluster/secret" -}}
{{- $defaults := dict -}}
{{- if has "ingress" $pool.roles -}}
  {{- $_ := set $own "ingress" ":8080" -}}
{{- end -}}
{{- if has "admin" $pool.roles -}}
  {{- $_ := set $own "admin" ":9070" -}}
{{- end -}}
{{- $scheme := ternary "http" "https" (empty $values.tls.ingressSecret) -}}
{{- $_ := set $defaults "advertised-ingress"
      (printf "%s://%s.%s.svc.%s:%d" $scheme $fullname .root.Release.Namespace $values.clusterDomain (int $values.ingressService.port)) -}}
{{- range $port := list "ingress" "admin" -}}
  {{- if and (has $port $pool.roles) (get $values.tls (printf "%sSecret" $port)) -}}
    {{- $_ := set $own (printf "%s-tls-cert" $port) (printf "/etc/perdure/%s-tls/tls.crt" $port) -}}
    {{- $_ := set $own (printf "%s-tls-key" $port) (printf "/etc/perdure/%s-tls/tls.key" $port) -}}
  {{- end -}}
  {{- if and (has $port $pool.roles) $values.tokens.existingSecret (has $port $values.tokens.ports) -}}
    {{- $_ := set $own (printf "%s-tokens-file" $port) "/etc/perdure/tokens/tokens" -}}
  {{- end -}}
{{- end -}}
{{- if $values.tls.nodeSecret -}}
  {{- $_ := merge $own (dict "tls-cert" "/etc/perdure/node-tls/tls.crt" "tls-key" "/etc/perdure/node-tls/tls.key"
        "tls-ca" "/etc/perdure/node-tls/ca.crt") -}}
{{- end -}}
{{- if $values.backup.destination -}}
  {{- $_ := set $own "snapshot-destination" $values.backup.destination -}}
{{- end -}}
{{- if $pool.leave.enabled -}}
  {{- $_ := set $own "leave-timeout" (printf "%ss" (include "perdure.leaveSeconds" .)) -}}
  {{- $_ := merge $own (ternary (dict "stateful-set" $pool.name) (dict "leave-on-stop" true) $pool.stateful) -}}
{{- end -}}
{{- range $name, $value := $pool.settings -}}
  {{- if or (hasKey $own $name) (has $name (list "node-name" "advertised-node" "join" "zone")) -}}
    {{- fail (printf "settings.%s cannot be set, because the chart derives it from other values" $name) -}}
  {{- end -}}
  {{- $applies := or (not (has $name (list "remove-stateless-after" "replace-after"))) (has "metadata" $pool.roles) -}}
  {{- if and $applies (not (kindIs "invalid" $value)) -}}
    {{- $_ := set $defaults $name $value -}}
  {{- end -}}
{{- end -}}
{{- range $name, $value := $own -}}
  {{- $_ := set $defaults $name $value -}}
{{- end -}}
{{- toJson $defaults -}}
{{- end -}}

{{/* Takes a dict of "root", "probe" (the values) and "kind" (live or ready). */}}
{{- define "perdure.probe" -}}
{{- toYaml .probe }}
{{- if not (pick .probe "exec" "httpGet" "tcpSocket") }}
{{- if .root.Values.tls.nodeSecret }}
{{- /* The kubelet has no client certificate. */}}
exec:
  command: [/usr/bin/perdure, health, --{{ .kind }}]
{{- else }}
httpGet: {path: /health/{{ .kind }}, port: node}
{{- end }}
{{- end }}
{{- end -}}

{{/* JSON of the Secrets that the pool mounts, by their folder in /etc/perdure. */}}
{{- define "perdure.secretMounts" -}}
{{- $values := .root.Values -}}
{{- $settings := include "perdure.settings" . -}}
{{- $mounts := dict -}}
{{- range $folder, $secret := dict "cluster" (default (printf "%s-cluster" (include "perdure.fullname" .root)) $values.clusterSecret.existingSecret)
      "tokens" $values.tokens.existingSecret "ingress-tls" $values.tls.ingressSecret "admin-tls" $values.tls.adminSecret
      "node-tls" $values.tls.nodeSecret -}}
  {{- if and $secret (contains (printf "/etc/perdure/%s/" $folder) $settings) -}}
    {{- $_ := set $mounts $folder $secret -}}
  {{- end -}}
{{- end -}}
{{- toJson $mounts -}}
{{- end -}}

{{- define "perdure.podTemplate" -}}
{{- $root := .root -}}
{{- $values := .root.Values -}}
{{- $pool := .pool -}}
{{- $secrets := include "perdure.secretMounts" . | fromJson -}}
metadata:
  labels:
    {{- include "perdure.poolSelector" . | nindent 4 }}
    perdure/stateful: {{ $pool.stateful | quote }}
    {{- range $pool.roles }}
    perdure/role-{{ . }}: "true"
    {{- end }}
    {{- with $pool.podLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $pool.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  serviceAccountName: {{ include "perdure.serviceAccount" $root | quote }}
  automountServiceAccountToken: {{ and $pool.stateful $pool.leave.enabled }}
  enableServiceLinks: false
  {{- /* The stop delay, the request to the API server, and the drain take up to 90 s more. */}}
  terminationGracePeriodSeconds: {{ add 90 (ternary (include "perdure.leaveSeconds" .) 0 $pool.leave.enabled) }}
  securityContext: {{- toYaml $pool.podSecurityContext | nindent 4 }}
  {{- with $values.imagePullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $pool.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- $zone := ternary (dict) (dict "topology.kubernetes.io/zone" $pool.zone) (empty $pool.zone) }}
  nodeSelector: {{- merge $zone $pool.nodeSelector (dict "kubernetes.io/os" "linux") | toYaml | nindent 4 }}
  {{- with $pool.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if $pool.affinity }}
  affinity: {{- toYaml $pool.affinity | nindent 4 }}
  {{- else if ne $pool.antiAffinity "none" }}
  {{- $peers := merge (include "perdure.selector" $root | fromYaml) (dict "perdure/stateful" (toString $pool.stateful)) }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $peers) }}
  affinity:
    podAntiAffinity:
      {{- /* A Deployment's rollout adds a pod before it stops one, which a requirement could block. */}}
      {{- if and $pool.stateful (eq $pool.antiAffinity "required") }}
      requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 8 }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 8 }}
      {{- end }}
  {{- end }}
  topologySpreadConstraints:
    {{- if $pool.topologySpreadConstraints }}
    {{- toYaml $pool.topologySpreadConstraints | nindent 4 }}
    {{- else }}
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (and $pool.stateful (gt (int $values.replication.zones) 1)) }}
      labelSelector:
        matchLabels: {{- include "perdure.poolSelector" . | nindent 10 }}
    {{- end }}
  containers:
    - name: perdure
      image: {{ printf "%s:%s" $values.image.repository (default $root.Chart.AppVersion $values.image.tag | toString) | quote }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      command: [/usr/bin/perdure, serve]
      terminationMessagePolicy: FallbackToLogsOnError
      ports:
        - {name: node, containerPort: 5122}
        {{- if has "ingress" $pool.roles }}
        - {name: ingress, containerPort: 8080}
        {{- end }}
        {{- if has "admin" $pool.roles }}
        - {name: admin, containerPort: 9070}
        {{- end }}
      env:
        - name: PERDURE_NODE_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        {{- if $pool.stateful }}
        - name: PERDURE_ADVERTISED_NODE
          value: $(PERDURE_NODE_NAME).{{ include "perdure.nodeDomain" $root }}
        {{- else }}
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: PERDURE_ADVERTISED_NODE
          value: "[$(POD_IP)]:5122"
        {{- end }}
        - name: PERDURE_JOIN
          valueFrom: {configMapKeyRef: {name: {{ include "perdure.fullname" $root }}-join, key: addresses}}
        - name: PERDURE_ZONE
          {{- if $pool.zone }}
          value: {{ quote $pool.zone }}
          {{- else }}
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          {{- end }}
        {{- range $name, $value := include "perdure.settings" . | fromJson }}
        - name: PERDURE_{{ $name | upper | replace "-" "_" }}
          {{- $text := kindIs "slice" $value | ternary (join "," $value) (kindIs "string" $value | ternary $value (toJson $value)) }}
          {{- /* Kubernetes would expand $(NAME), and turns $$ into $. */}}
          value: {{ replace "$" "$$" $text | quote }}
        {{- end }}
        {{- with $pool.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $values.backup.existingSecret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      livenessProbe: {{- include "perdure.probe" (dict "root" $root "probe" $pool.livenessProbe "kind" "live") | nindent 8 }}
      readinessProbe: {{- include "perdure.probe" (dict "root" $root "probe" $pool.readinessProbe "kind" "ready") | nindent 8 }}
      {{- with $pool.lifecycle }}
      lifecycle: {{- toYaml . | nindent 8 }}
      {{- end }}
      resources: {{- toYaml $pool.resources | nindent 8 }}
      securityContext: {{- toYaml $pool.securityContext | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/perdure}
        {{- range $folder, $_ := $secrets }}
        - {name: {{ $folder }}, mountPath: /etc/perdure/{{ $folder }}, readOnly: true}
        {{- end }}
        {{- with $pool.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    {{- if not $pool.stateful }}
    - {name: data, emptyDir: {}}
    {{- end }}
    {{- range $folder, $secret := $secrets }}
    - name: {{ $folder }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with $pool.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}
