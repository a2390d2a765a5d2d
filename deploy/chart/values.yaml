# How many nodes. More of them share the work. Fewer are made by helm upgrade alone, which drains and removes those with the
# highest numbers first, if tls.operator is set, and may take a while: --timeout 1h. Everything else that scales (helm rollback,
# kubectl scale, Argo CD, helm template) drains nothing: do it before, as docs/operations.md says.
replicas: 3
# Replicas are spread over zones from Kubernetes 1.35 on, which labels pods with theirs (1.33 and 1.34 do so with the feature gate
# PodTopologyLabelsAdmission). Before, the replicas of a record may all lie in one zone, and be lost with it.

# How many nodes found the cluster, and how many replicas each record has. They are fixed once it is founded.
founders: 3
replication: 3

# RollingUpdate: Kubernetes restarts the pods one at a time, and helm upgrade fails if that would stop a pod while another is down.
# OnDelete: a pod changes only when you delete it. Use it to upgrade while a pod is down, and with tools that render the chart
# without access to the cluster (Argo CD, helm template), which skip that check.
updateStrategy: RollingUpdate

image:
  repository: runnel
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

storage:
  size: 100Gi
  className: "" # the cluster's default

resources:
  requests: {cpu: "1", memory: 1Gi}
  limits: {memory: 2Gi}

# Settings of `runnel server` by name, as in runnel.conf; `runnel server --help` lists them.
settings:
  quotas: "on"
  auth: form
  log-format: json

# Names of Secrets of type kubernetes.io/tls. `runnel cert` makes what they hold; they are read again when they change.
tls:
  peer: "" # with ca.crt: nodes know each other by it. The certificate's name is part of a node's identity
  http: "" # the AWS protocol
  grpc: "" # good for *.NAME-nodes.NAMESPACE.svc and localhost, too
  operator: "" # with ca.crt, by which nodes know operators: the certificate that helm upgrade drains nodes with. It needs grpc

# Name of a Secret whose keyring.json has the keys that streams are encrypted with. Keep a copy apart from backups.
keyring: ""

# Where all nodes write the objects of delivery streams: s3://?region=NAME&endpoint=URL, gs:// or azblob://?account=NAME. With more than
# one node, delivery to buckets needs this or deliveryClaim.
deliveryTo: ""
# Name of a Secret whose "credentials" is for S3 a file of the AWS CLI, as ~/.aws/credentials, for Google the JSON of a service
# account, for Azure the key of the storage account.
deliveryCredentials: ""
deliveryClaim: "" # instead of a cloud: name of a PersistentVolumeClaim that is ReadWriteMany. Buckets are directories in it

# Backups by a CronJob, if it is told where to; it needs tls.operator. docs/backup.md says more.
backup:
  to: "" # s3://BUCKET/PREFIX?region=NAME&endpoint=URL, or a directory below /backups, which is the volume of claim
  claim: "" # name of a PersistentVolumeClaim
  credentials: "" # for S3: name of a Secret whose "credentials" is a file of the AWS CLI
  schedule: "0 2 * * *" # every night
  keep: 14 # so many, the newest, stay
  rate: 0 # MiB a second that are read at most; 0: as fast as it goes

service:
  type: ClusterIP
  annotations: {}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

# The service account of the nodes and of backups, for example to give them a cloud role. The default is the namespace's own.
serviceAccount:
  create: false
  name: "" # of the one to create (default: the release's name), or of an existing one
  annotations: {} # of the one to create, such as eks.amazonaws.com/role-arn

# More volumes for the nodes, as in a pod's spec: for a private CA, or the directory of the setting delivery-secrets.
extraVolumes: []
extraVolumeMounts: []

commonLabels: {} # on every object and pod
podLabels: {} # on the pods of the nodes
podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
