# Number of nodes. When you lower it, helm upgrade first drains and removes the highest-numbered nodes. That requires
# tls.operator and can take a while, so pass --timeout 1h. Other ways of scaling down (helm rollback, kubectl scale, Argo CD,
# helm template) do not drain: do it yourself first, as described in docs/operations/maintenance.md.
replicas: 3
# Replicas are spread over zones on Kubernetes 1.35 and later, which labels each pod with its zone (1.33 and 1.34 need the
# feature gate PodTopologyLabelsAdmission). Without that label, all replicas of a record may be in one zone.

# Number of nodes that bootstrap the cluster, and number of replicas of each record. Neither can change after bootstrap.
founders: 3
replication: 3

# RollingUpdate: Kubernetes restarts the pods one at a time, and helm upgrade fails if that would stop a pod while another is down.
# OnDelete: a pod changes only when you delete it. Use it to upgrade while a pod is down, and with tools that render the chart
# without access to the cluster (Argo CD, helm template), which skip that check.
updateStrategy: RollingUpdate

# Queries need the image of deploy/duckdb: see docs/services/query/limits.md.
# Python and Node.js functions need the image of deploy/functions: see docs/services/functions/runtimes.md.
image:
  repository: runnel
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Each node's data volume.
storage:
  size: 100Gi
  className: "" # default: the cluster's default storage class

resources:
  requests: {cpu: "1", memory: 1Gi}
  limits: {memory: 2Gi}

# Settings of `runnel server`, named as in runnel.conf. `runnel server --help` lists them.
settings:
  quotas: "on"
  # limit-subscriptions: "on" # 2 MiB/s per shard for each anonymous gRPC subscription; see docs/streams/quotas.md
  auth: form
  log-format: json
  # services: all,-sql,-queries # see docs/operations/services.md
  # scrub-period: 7d # or "off"; see docs/operations/repair.md

# Names of Secrets of type kubernetes.io/tls. `runnel cert` creates the certificates. Nodes reload them when they change.
tls:
  peer: "" # mutual TLS between nodes; must include ca.crt. The certificate's common name is part of a node's identity
  http: "" # server certificate for the AWS API
  grpc: "" # server certificate for gRPC; must also be valid for *.NAME-nodes.NAMESPACE.svc and localhost
  operator: "" # client certificate for drains and backups; must include the ca.crt that signed it. Requires tls.grpc

# Name of a Secret whose keyring.json holds the keys for encryption at rest. Keep a copy, separate from your backups.
keyring: ""

# Object store for the buckets of delivery streams: s3://?region=NAME&endpoint=URL, gs:// or azblob://?account=NAME.
# With more than one node, delivery to buckets requires either deliveryTo or deliveryClaim.
deliveryTo: ""
# Name of a Secret whose "credentials" key holds the credentials for deliveryTo: a file like ~/.aws/credentials for S3,
# a service account's JSON key for Google Cloud Storage, or the storage account key for Azure.
deliveryCredentials: ""
# Serve the S3 API over the store in deliveryTo, which must begin with s3://. Stacks, jobs, crawlers and the console need it.
# For a SeaweedFS, all buckets should be folders of one: s3://BUCKET/PREFIX?region=us-east-1&endpoint=http://SERVICE:8333.
serveBuckets: false
# Alternative to deliveryTo: name of a ReadWriteMany PersistentVolumeClaim. Each bucket is a directory on it.
deliveryClaim: ""

# Tiered storage for older records: s3://BUCKET/PREFIX?region=NAME&endpoint=URL, gs://BUCKET/PREFIX or
# azblob://CONTAINER/PREFIX?account=NAME. tier-local-age and tier-local-size go under settings. See docs/operations/tiering.md.
tierTo: ""
# Name of a Secret with the credentials for tierTo, in the form of deliveryCredentials. A node has one identity in each cloud, so
# if deliveryTo is in the same cloud, the two cannot name different Secrets.
tierCredentials: ""

# Scheduled backups. Setting backup.to creates a CronJob, and requires tls.operator. See docs/operations/backup.md.
backup:
  to: "" # s3://BUCKET/PREFIX?region=NAME&endpoint=URL, or a directory under /backups, where backup.claim is mounted
  claim: "" # name of a PersistentVolumeClaim for the backups
  credentials: "" # for S3: name of a Secret whose "credentials" key holds a file like ~/.aws/credentials
  schedule: "0 2 * * *" # every night at 02:00
  keep: 14 # number of most recent backups to keep
  rate: 0 # read limit in MiB per second; 0 is unlimited

service:
  type: ClusterIP
  annotations: {}

# A ServiceMonitor for the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

# Service account of the nodes and backup jobs, for example to give them a cloud role. Default: the namespace's default account.
serviceAccount:
  create: false
  name: "" # name of the account to create (default: the release name), or of an existing account
  annotations: {} # annotations of the created account, such as eks.amazonaws.com/role-arn

# Additional volumes for the nodes, as in a pod spec: for example a private CA, or the delivery-secrets directory.
extraVolumes: []
extraVolumeMounts: []

commonLabels: {} # added to every object and pod
podLabels: {} # added to the nodes' pods only
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
