# docs/user/kubernetes.md explains these values.

image:
  # The image is in no public registry. Push it to yours, and name that here.
  repository: perdure
  # If empty, the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# If empty, the release's name, followed by "-perdure" unless it contains that word.
fullnameOverride: ""
clusterDomain: cluster.local

# The next two apply when the cluster is created. Change the replication later with
# `perdure cluster reconfigure`, and then here.
partitions: 24
replication:
  copies: 2
  # How many zones the copies must span.
  zones: 1

# --- Pods. These values describe the main StatefulSet, and are the defaults of each pool. ---

replicas: 3
roles: [metadata, log, worker, ingress, admin]

# Settings of `perdure serve`, by their names in docs/user/configuration.md. null removes one.
settings:
  # Threads that run partitions. A change takes effect as each pod restarts. With null, the number
  # follows resources.limits.cpu, or without a limit the machine's cores, up to 8.
  shards: 2
  # A pod that has lost its volume never creates a cluster while another pod is silent.
  provision-timeout: unlimited
  # A pod that was scaled away joins as a new node when it is scaled back.
  rejoin: true
  # Time for Services and load balancers to stop sending to a terminating pod.
  stop-delay: 10s
  # Time for the requests and steps that are in progress after that.
  drain: 30s
  # Applies to the pods with the metadata role.
  remove-stateless-after: 5m

# A pod that is scaled away drains and removes its node, for at most this long. Any other pod that is stopped waits as
# long for nodes that are down.
leave:
  enabled: true
  timeoutSeconds: 600

# The server sizes its caches and budgets by the memory limit. Without one, set `memory` in the settings.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# Kubernetes refuses a later change of these. To grow a volume, edit its claim.
persistence:
  size: 20Gi
  # If empty, the default class.
  storageClass: ""

# If empty, a node takes its zone from the pod's label topology.kubernetes.io/zone. Otherwise the
# pods run only in this zone.
zone: ""
# Whether two pods of the release with volumes may share a machine: required, preferred or none.
antiAffinity: required
# Replaces the chart's anti-affinity.
affinity: {}
# Replaces the chart's constraint, which spreads the pods evenly over zones.
topologySpreadConstraints: []
# The chart adds kubernetes.io/os: linux. For an image with one architecture, such as one that `docker build` made,
# add kubernetes.io/arch.
nodeSelector: {}
tolerations: []
priorityClassName: ""

# A rolling update waits this long after a pod is ready before it stops the next. Some releases of
# Kubernetes ignore it for a StatefulSet whose pods start in parallel.
minReadySeconds: 20
# These are merged into the chart's probes. Each may name another handler, such as httpGet.
livenessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}
lifecycle: {}

podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# More pods, by pool name. A pool needs `replicas` and `roles`, and may set any value of this section.
# One with only the roles ingress and admin is a Deployment without volumes.
#
#   pools:
#     ingress: {replicas: 2, roles: [ingress]}
pools: {}

# --- Services ---

ingressService: {type: ClusterIP, port: 8080, annotations: {}}
adminService: {type: ClusterIP, port: 9070, annotations: {}}

# --- Secrets. Each value names a Secret in the release's namespace. ---

clusterSecret:
  # Has the key "secret". If empty, the chart generates one at the first install. Set it if you
  # render the chart without access to the cluster, as `helm template` and Argo CD do.
  existingSecret: ""
tokens:
  # Has the key "tokens", with lines like "NAME ROLE TOKEN".
  existingSecret: ""
  ports: [ingress, admin]
tls:
  # These two have the keys tls.crt and tls.key.
  ingressSecret: ""
  adminSecret: ""
  # Mutual TLS between nodes. It also has the key ca.crt.
  nodeSecret: ""

backup:
  # Such as s3://bucket/prefix?region=eu-west-1, gs://bucket/prefix or az://container/prefix?account=name
  destination: ""
  # Its keys become environment variables, such as AWS_ACCESS_KEY_ID. Leave it empty to use the
  # service account's role.
  existingSecret: ""

# --- Other objects ---

serviceAccount:
  create: true
  # If empty, the chart's full name.
  name: ""
  annotations: {}
rbac:
  # Lets the pods get their own StatefulSet, which tells a scale-down from a restart. If false,
  # grant that yourself or turn off leave.enabled; otherwise pod 0 cannot create the cluster.
  create: true
podDisruptionBudget:
  enabled: true
  # Makes upgrades wait for the budget too, without a time limit. It needs Kubernetes 1.30, and permission to create a
  # ValidatingAdmissionPolicy, which belongs to no namespace.
  guardUpgrades: false
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # With tls.nodeSecret: a DNS name in its certificate. If empty, the chart's full name.
  serverName: ""
