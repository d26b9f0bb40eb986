# The values of the chart; see docs/kubernetes.md. All objects are named after the release.

# The number of nodes, from 3 to 9. A change adds or removes members. 0 stops all and keeps their data.
replicas: 3

# The number of shards, each with that many nodes; see docs/shards.md. A change moves slots.
shards: 1
# Makes the service lead only to shard 1. Without Helm and Argo CD, set it for the first update of a store with
# several shards from chart 0.4.0; see docs/kubernetes.md.
serviceOfFirstShard: false

image:
  repository: holdfast  # build it from the Dockerfile, and name your registry here
  tag: ""               # the default is the chart's version
  pullSecrets: []       # such as [{name: registry}]

# The Secret with the keys password and cluster-secret, and other-cluster-secret while that is being
# changed. The default is the name of the release.
secretName: ""

memory:
  request: 2Gi       # what a pod requests: about 1.5 times its data, and at most the limit
  limit: 4Gi         # what it may use; the node keeps below that
  maxmemory: 1300mb  # "" gives the data all that the limit leaves, as does this default under a limit below 2750Mi
cpu: 500m            # what a pod requests

# Further settings of docs/settings.md, such as {max-clients: 20000, redis-mode: standalone}.
settings: {}

# The volume of each node. Kubernetes allows no later change of these values.
storage:
  size: 10Gi
  className: ""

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
podAnnotations: {}

# How long a deleted pod goes on voting while the quorum needs it: 30 days.
terminationGracePeriodSeconds: 2592000
# How long an updated pod must be ready before the next one is updated.
minReadySeconds: 10

backup:
  schedule: ""  # such as "0 3 * * *"
  keepDays: 14
  # An existing claim for the backups. By default the chart makes RELEASE-backups, and never deletes it.
  claimName: ""
  size: 20Gi
  className: ""

restore:
  # The name of a file in the backups' claim. While it is set, no node runs, and a job restores the file.
  file: ""

# Both need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {}  # by which your Prometheus selects them
