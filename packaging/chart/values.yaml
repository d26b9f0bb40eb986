# The values of the chart; see docs/kubernetes.md.

# All objects are named after the release, or else RELEASE-nameOverride, or fullnameOverride. Below, NAME stands
# for that name. Another name is another store, so don't change it later.
nameOverride: ""
fullnameOverride: ""

# The number of nodes, from 3 to 9, or 1 for tests. A change adds or removes members. 0 stops all and keeps their data.
replicas: 3

# The number of shards, each with that many nodes; see docs/shards.md. A change moves slots.
shards: 1
# Makes the service lead only to shard 1. Without Helm and Argo CD, set it for the first update of a store with
# several shards from chart 0.4.0; see docs/kubernetes.md.
serviceOfFirstShard: false

image:
  repository: holdfast  # build it from the Dockerfile, and name your registry here
  tag: ""               # the default is the chart's version
  pullPolicy: ""
  pullSecrets: []       # such as [{name: registry}]

# The Secret with the keys password and cluster-secret, and other-cluster-secret while that is being
# changed. The default is NAME.
secretName: ""

memory:
  request: 2Gi       # what a pod requests: about 1.5 times maxmemory, and at most the limit
  limit: 4Gi         # what it may use; the node keeps below that. docs/sizing.md tells how much the data needs
  maxmemory: 1300mb  # "" gives the data all that the limit leaves, as does this default under a limit below 2750Mi
cpu: 500m            # what a pod requests

# Further settings of docs/settings.md, such as {max-clients: 20000, redis-mode: standalone}.
settings: {}

# Makes the nodes listen at [::], where pods have IPv6 addresses.
ipv6: false

# The service for clients.
service:
  type: ""  # ClusterIP by default, or NodePort or LoadBalancer
  port: 6379
  nodePort: 0
  annotations: {}
  loadBalancerSourceRanges: []
  ipFamilyPolicy: ""
  # true leads clients to the pods in their own zone, from Kubernetes 1.31 on. Without this value, that is
  # done if settings.read-mode is local.
  # preferSameZone: true

# The volume of each node. docs/kubernetes.md tells how to enlarge it.
storage:
  size: 10Gi
  className: ""
  # A restore needs a new folder on the volumes: raise the generation for the whole store, or that of one
  # shard, as in {2: 1}. Keep these values afterwards. The earlier folders stay.
  generation: 0
  shardGenerations: {}

tls:
  # A Secret with tls.crt, tls.key and ca.crt, whose certificate has the names of templates/certificate.yaml.
  secretName: ""
  # Or an issuer of cert-manager that fills in ca.crt, such as {name: my-ca, kind: ClusterIssuer}.
  issuerRef: {}
  extraNames: []  # further DNS names for the certificate of cert-manager

# false: pods prefer different zones and machines. true: a pod rather waits than break that rule.
spread:
  requireZones: false
  requireMachines: false
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}  # of the nodes
podLabels: {}       # of the nodes and the jobs
commonLabels: {}    # of all objects

# The pods use the default account, unless this creates or names another one. They get no token for the API.
serviceAccount:
  create: false
  name: ""         # the default is NAME if it is created
  annotations: {}  # such as the role for a bucket

# The following values apply to the nodes and the jobs. A field that is set to null is left out.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# How long a deleted pod goes on voting while the quorum needs it: 30 days.
terminationGracePeriodSeconds: 2592000
# How long an updated pod must be ready before the next one is updated.
minReadySeconds: 10

# Only the jobs that save or restore get these variables; see docs/kubernetes-recovery.md.
bucket:
  url: ""         # s3://BUCKET/PATH, for this store alone. It gets the folders backups and archive
  secretName: ""  # a Secret with variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  env: {}         # further variables, such as {AWS_REGION: eu-west-1}

# An archive in the bucket, from which any moment can be restored.
archive:
  enabled: false
  keep: 7d
  maxSize: ""  # for each shard, such as 50gb

backup:
  schedule: ""  # such as "0 3 * * *"
  # The following values apply only without bucket.url. In a bucket, a lifecycle rule must remove old backups.
  keepDays: 14
  # An existing claim for the backups. By default the chart makes NAME-backups, and never deletes it.
  claimName: ""
  size: 20Gi
  className: ""

# Each of these two files is s3://BUCKET/PATH, or a name in the backups' claim.
rescue:
  # While this is set, a job saves the store there, also the shards that have lost their quorum.
  file: ""
restore:
  # A backup or an archive. While it is set, the nodes are stopped, and jobs restore it.
  file: ""
  until: ""  # for an archive: an entry, or a time such as 2026-03-01T14:05:09Z
  shard: 0   # restores only this shard. Once `file` is empty again, a job puts the shard in the place of the lost one

# Both need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {}  # by which your Prometheus selects them
