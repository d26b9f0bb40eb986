# The values of the chart; see docs/kubernetes.md.

# Objects are named fullnameOverride if that is set, otherwise RELEASE-nameOverride or just RELEASE. Below, NAME stands
# for this name. Don't change it later: a new name creates a separate store.
nameOverride: ""
fullnameOverride: ""

# The number of nodes, from 3 to 9, or 1 for tests. A change adds or removes members. 0 stops all and keeps their data.
replicas: 3

# The number of shards, each with `replicas` nodes; see docs/shards.md. A change moves slots.
shards: 1

image:
  repository: holdfast  # build it from the Dockerfile, and name your registry here
  tag: ""               # the default is the chart's version
  pullPolicy: ""
  pullSecrets: []       # such as [{name: registry}]

# The Secret with the keys password and cluster-secret, plus other-cluster-secret while the cluster secret is being
# rotated. The default is NAME.
secretName: ""

memory:
  request: 2Gi       # what a pod requests: about 1.5 times maxmemory, and at most the limit
  limit: 4Gi         # a pod's memory limit, which the node stays below; see docs/sizing.md
  # The memory for data. "" means as much as `limit` allows. So does the default, if `limit` is below 2750Mi.
  maxmemory: 1300mb
cpu: 500m            # what a pod requests

# Moves values that are not in use to the volumes, so that storage.size limits the data; see docs/tiering.md. The nodes
# then fill their maxmemory. To turn it off, set this to false, and then run CONFIG SET data-tiering no.
dataTiering: false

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
  # preferSameZone routes clients to the pods in their own zone (Kubernetes 1.31 or later). If unset, it is on when
  # settings.read-mode is local.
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

# false: pods prefer different zones and machines. true: a pod stays pending until it can be placed that way.
spread:
  requireZones: false
  requireMachines: false
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}  # for the pods of the nodes
podLabels: {}       # for the pods of the nodes and the jobs
commonLabels: {}    # for all objects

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

# An S3 bucket. Only the pods that back up or restore get its variables; see docs/kubernetes-recovery.md.
bucket:
  url: ""         # s3://BUCKET/PATH, for this store alone. It gets the folders backups and archive
  secretName: ""  # a Secret with variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  env: {}         # further variables, such as {AWS_REGION: eu-west-1}

# An archive in the bucket, from which any moment can be restored.
archive:
  enabled: false
  keep: 7d
  maxSize: ""  # for each shard, such as 50gb
  syncInterval: ""  # how often new writes are saved; the default is 1s

backup:
  schedule: ""  # such as "0 3 * * *"
  # The following values apply only without bucket.url. In a bucket, a lifecycle rule must remove old backups.
  keepDays: 14
  # An existing claim for the backups. By default the chart makes NAME-backups, and never deletes it.
  claimName: ""
  size: 20Gi  # for keepDays backups, each with all data, including cold values
  className: ""

# The temporary files of the jobs that back up, rescue and restore. Without a size, they go to the disk of the job's
# machine. With one, each job gets a volume while its pod exists. With dataTiering, allow twice the data of a shard.
temporary:
  size: ""
  className: ""

# rescue.file and restore.file are each s3://BUCKET/PATH, or a file name on the backup volume.
rescue:
  # While this is set, a job backs up the store to this file, including shards that have lost their quorum.
  file: ""
restore:
  # A backup or an archive. While it is set, the nodes are stopped, and jobs restore it.
  file: ""
  until: ""  # for an archive: an entry, or a time such as 2026-03-01T14:05:09Z
  shard: 0   # restores only this shard. Once `file` is empty again, a job puts the shard in the place of the lost one

# serviceMonitor and rules need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {}  # the labels by which your Prometheus selects these objects
