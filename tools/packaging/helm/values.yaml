# docs/operations/kubernetes.md explains how to install and operate this chart.

image:
  # Required. Build the image from tools/packaging/Dockerfile, and push it to your registry.
  repository: ""
  # Empty means the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with credentials for the registry.
  pullSecrets: []

# Name of the Service, and prefix of all other names. Empty means <release>-kvorum.
fullnameOverride: ""
clusterDomain: cluster.local

voters:
  # 1, 3, 5 or 7, or 0 for a standby. Before you lower it, remove the members with RAFT REMOVE.
  count: 3
  # The option node.site.
  site: ""
  # Kubernetes does not let an upgrade change these. An empty class means the default one.
  volume:
    size: 10Gi
    storageClass: ""
  # A node sizes its cache by the memory limit.
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  # Whether each pod needs a machine of its own: required or preferred.
  antiAffinity: required
  nodeAffinity: {}
  nodeSelector: {}
  tolerations: []

# Members that serve clients and never vote, behind the Service <name>-replica.
readReplicas:
  count: 0
  site: ""
  volume:
    size: 10Gi
    storageClass: ""
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  antiAffinity: preferred
  nodeAffinity: {}
  nodeSelector: {}
  tolerations: []

# Whether a replica without contact to the leader stays in its Service, for eventual reads and DNS.
keepCutOffReplicas: true

# For members in other releases, such as a standby in another Kubernetes cluster.
peers:
  # The peer addresses of all those members, as host:port.
  join: []
  # All members reach a pod of this release at <pod>.<domain>:7379. You provide these names in DNS.
  # Empty means the names of the headless Service.
  domain: ""
  # A Service for each pod, with the pod's name and only the peer port.
  service:
    enabled: false
    # LoadBalancer or ClusterIP.
    type: LoadBalancer
    # {pod} in a value stands for the pod's name.
    annotations: {}
    loadBalancerSourceRanges: []

auth:
  # A Secret with the keys `password`, for clients, and `raft-secret`, for members. Empty means that
  # the chart generates one. Set it if you use `helm template`, which would generate new values.
  existingSecret: ""

tls:
  # Encrypts the traffic of clients, members and HTTP, on the same ports.
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt. Empty means that the chart generates one.
  existingSecret: ""
  # Whether clients need a certificate that ca.crt has signed. Metrics and probes need none.
  authClients: false

etcd:
  # Serves etcd's API on port 2379 of the pods and Services, with the same users and `tls` values.
  enabled: false

# Each voter, or each replica of a standby, takes verified backups and keeps them on a second volume.
backup:
  # Kubernetes does not let an upgrade change this, or the volume.
  enabled: true
  volume:
    size: 30Gi
    storageClass: ""
  every: 6h
  keep: 4
  # A user with +raft|backup, and a Secret with its `password`. Empty means the default user.
  user: ""
  existingSecret: ""
  resources:
    requests: {cpu: 50m, memory: 128Mi}

# One more pod copies the log to a volume of its own, so that any moment can be restored.
archive:
  enabled: false
  volume:
    size: 100Gi
    storageClass: ""
  # The time between base backups, and how many of them stay.
  every: 24h
  keep: 7
  # A user with +raft|archive %R~*, and a Secret with its `password`. Empty means the default user.
  user: ""
  existingSecret: ""
  resources:
    requests: {cpu: 50m, memory: 256Mi}
  nodeSelector: {}
  tolerations: []

# Uploads with rclone. Each kind runs if its destination is set. Neither removes old uploads.
offsite:
  # A Secret with the key rclone.conf, which defines the remotes.
  existingSecret: ""
  # A CronJob uploads backups, encrypted with age.
  backup:
    # A folder, such as s3:bucket/db.
    destination: ""
    # Public keys. Each of their private keys can decrypt a backup.
    recipients: []
    schedule: "0 */6 * * *"
    # A user with +raft|archive %R~*, and a Secret with its `password`. Empty: the default user.
    user: ""
    existingSecret: ""
  # A second container of the archiver's pod copies the archive.
  archive:
    # A folder, such as sealed:db. Only a remote of the type crypt encrypts the copy.
    destination: ""
    every: 1m
  resources:
    requests: {cpu: 50m, memory: 256Mi}

# Options of the nodes, as in kvorum.yaml. For example: {server: {io_threads: 2}}
config: {}

service:
  type: ClusterIP
  annotations: {}
  # Ports that `config` opens. For example: [{name: dns, port: 8600, protocol: UDP}]
  extraPorts: []

# Runs the pods without nodes, for `kvorum restore` and `kvorum force-new-cluster`.
maintenance: false

# How long an updated pod must be ready before the next one is stopped. Some versions of Kubernetes
# ignore this, so it is also the default of probes.readiness.initialDelaySeconds.
minReadySeconds: 10
# AlwaysAllow lets a drain evict pods that are not ready, even when the cluster has no majority.
# Choose IfHealthyBudget if a machine's volumes are destroyed after its drain.
unhealthyPodEvictionPolicy: AlwaysAllow
# How long a pod goes on serving after its deletion, while the Services stop sending it clients.
drainSeconds: 5
# A node that is killed after this time loses nothing, but its next start takes longer.
terminationGracePeriodSeconds: 300

probes:
  # The HTTP port is closed while an empty node waits for its cluster, and while a node opens its
  # data. A restart would help neither, so this probe has no practical limit.
  startup: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 1000000}
  # /health does not depend on other members.
  liveness: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
  # An election must not take all pods out of the Service.
  readiness: {periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3}

podLabels: {}
podAnnotations: {}
priorityClassName: ""
# Empty means the namespace's default. The pods do not use the Kubernetes API.
serviceAccountName: ""

# 999 is the image's user.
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
