# docs/operations/kubernetes.md#install-with-helm describes these values. The chart generates no key: create the secrets first.

# node, cell, cluster (several cells that share the pods) or edge.
mode: cell
# The name of the objects, and the label `app` of the pods. Two releases in one namespace need different names.
name: busbar
# The cell's name, except in a cluster.
cell: main
# The cells of a cluster. The members of the first one are the gateways.
cells: [a, b, c]
# The pods of a cell or a cluster: 3 or 5.
members: 3
# The domain in the certificates of the nodes.
trustDomain: example.com

# Merged into the configuration of every node. Lists replace the chart's.
config: {}
# The same for single cells of a cluster, by name.
cellConfig: {}
# Whether a changed configuration restarts the pods, one at a time. Otherwise run `busbar config reload`.
restartOnConfigChange: true

image:
  repository: busbar
  tag: ""                        # by default the chart's appVersion
  digest: ""                     # replaces the tag
  pullPolicy: IfNotPresent
  pullSecrets: []

# Existing secrets. Their files appear in /etc/busbar.
secrets:
  keys: ""                       # by default NAME
  api: ""                        # of the type kubernetes.io/tls; by default NAME-api
  extra: []

# With an issuerRef, cert-manager issues and renews these certificates.
certManager:
  days: 90
  api:
    issuerRef: {}
    dnsNames: []                 # by default the names of the service, and localhost
  peers:
    issuerRef: {}
    accounts: []                 # the accounts that the nodes may act for; "*" for all
    organizations: []

# The addresses of the pods: IPv4, IPv6 or DualStack.
ipFamily: IPv4

service:
  type: ClusterIP
  port: 443
  annotations: {}
  # Further listeners in `config`, such as `webhooks`: [{name: webhooks, port: 8444}].
  extraPorts: []

# The load balancers before the API listener, such as {addresses: [10.0.0.0/28], use: [proxy-protocol]}.
trustedProxies: {}

# A service for the peer listeners of each pod, for edges and cells outside of Kubernetes.
peerServices:
  enabled: false
  type: LoadBalancer
  annotations: {}

storage:
  size: ""                       # by default 20Gi for each cell
  className: ""

# For each container. A node sizes itself for its memory limit, which by default is the largest of 2Gi, the request and memoryMegabytes.
resources:
  requests: {cpu: 500m, memory: 512Mi}
env: []
# The id of the user and the group, or `platform` where the cluster assigns them, as OpenShift does.
user: 65532

serviceAccount:
  create: true
  name: ""                       # by default NAME
  annotations: {}
  mountToken: true               # for Kubernetes as an OIDC issuer, and for Vault

# required: each pod needs a machine of its own. preferred: pods may share one, and then fail together.
antiAffinity: required
# In an update, a pod must stay ready for this long before the next one is replaced.
minReadySeconds: 30
# A pod of a cell or a cluster serves for this long before it stops, while load balancers take it out. It needs Kubernetes 1.30.
stopDelaySeconds: 5
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# A pod that updates a cell or a cluster without removing a quorum. Without it, an update ignores members that are down or behind.
updater:
  enabled: true

disruptionBudget:
  enabled: true                  # only for a cell or a cluster

networkPolicy:
  enabled: true
  apiFrom: []                    # by default everybody
  peersFrom: []                  # in addition to the release's own pods
  monitoringNamespace: monitoring

# For Prometheus' operator.
prometheus:
  podMonitor: false
  rules: false
  labels: {}
