# Default values. values.schema.json rejects unknown keys, except below `config`, which the broker validates at startup.

# Number of nodes: 1, 3 or 5. Three nodes tolerate one failure and five tolerate two; 2 and 4 are accepted but tolerate
# no more than 1 and 3. The nodes of the first installation host the replicas. Nodes added later serve clients, and host
# replicas up to config.cluster.replication_factor (3), or in place of a node that has been down for
# config.cluster.replace_after (10m). See deploy/docs/install.md before you change the number.
replicaCount: 1

cluster:
  # Spread each shard's replicas over zones, by the pod label topology.kubernetes.io/zone. Kubernetes 1.35 and later copy
  # that label from the machine; without it, this has no effect.
  zoneFromPodLabel: false
  # Mutual TLS between nodes. Without it, anyone who can reach port 7883 can impersonate a node, so enable this or
  # networkPolicy. Decide before the first installation; see deploy/docs/install.md for changing it later.
  tls:
    # Secret with tls.crt, tls.key and ca.crt. The certificate must cover NAME-0.NAME-headless, NAME-1.NAME-headless ...,
    # where NAME is the StatefulSet's name. Use a dedicated CA: any certificate it signs can join the cluster.
    secretName: ""
    # Alternatively, let cert-manager create the Secret. The issuer must populate ca.crt.
    certManager:
      enabled: false
      issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
      duration: 2160h
      renewBefore: 720h

image:
  repository: ternmq
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets in the release's namespace.
  pullSecrets: []

nameOverride: ""
fullnameOverride: ""

# Client listeners. Each port is both the container port and the Service port.
listeners:
  mqtt: {enabled: true, port: 1883}
  mqtts: {enabled: false, port: 8883}
  ws: {enabled: false, port: 8083, path: /mqtt}
  wss: {enabled: false, port: 8084, path: /mqtt}

# Server certificate for mqtts and wss: an existing kubernetes.io/tls Secret, or one created by cert-manager. The broker
# reloads renewed certificates without a restart.
tls:
  secretName: ""
  # Request client certificates and verify them against ca.crt in the Secret (mTLS).
  clientCa: false
  requireClientCert: false
  certManager:
    enabled: false
    issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
    # External DNS names, such as mqtt.example.org. The Service names are added automatically.
    dnsNames: []
    duration: 2160h
    # Keep this above two weeks, when the TernmqCertificateExpires alert fires.
    renewBefore: 720h

auth:
  # There are no default credentials: all clients are rejected until you configure authentication or enable this.
  allowAnonymous: false
  # Secret with a password file. To create one: ternctl passwd --create passwd alice
  #   kubectl create secret generic mqtt-users --from-file=passwd
  passwordSecret: {name: "", key: passwd}
  # ConfigMap with an ACL file in Mosquitto's format.
  aclConfigMap: {name: "", key: acl}

admin:
  port: 8080
  # Secret with the admin API token:
  #   kubectl create secret generic ternmq-admin --from-literal=token="$(openssl rand -hex 16)"
  # Without it the admin port binds to loopback: probes run ternctl in the pod, and /metrics cannot be scraped.
  tokenSecret: {name: "", key: token}

# Additional broker configuration (see ternmq --help-config), for example
#   mqtt: {max_queued_messages: 100000}
# Overrides what the chart generates. cluster.listen, advertise, seeds, expect and tls cannot be set here.
config: {}

# Names of Secrets that hold the passwords, certificates and keys of the bridges in config.bridges. Each is mounted at
# /etc/ternmq/bridges/NAME. For example:
#   bridgeSecrets: [central]
#   config:
#     bridges:
#       - name: central
#         addresses: ["mqtts://central.example.org"]
#         user_name: plant-7
#         password_file: /etc/ternmq/bridges/central/password
#         topics: [{filter: "sensors/#", direction: out, qos: 1}]
bridgeSecrets: []

# Names of Secrets that hold the TLS files of the hooks in config.hooks. Each is mounted at /etc/ternmq/hooks/NAME. For example:
#   hookSecrets: [policy]
#   config:
#     hooks:
#       - name: policy
#         grpc: policy.example.org:50051
#         tls: {ca: /etc/ternmq/hooks/policy/ca.crt}
#         authenticate: true
hookSecrets: []

# Additional environment variables for the container, as a list of Kubernetes EnvVar objects.
extraEnv: []

persistence:
  # false: data is lost when the pod is deleted. For testing only.
  enabled: true
  size: 10Gi
  # Empty: the default StorageClass.
  storageClass: ""
  accessModes: [ReadWriteOnce]

service:
  type: ClusterIP
  annotations: {}
  # Local preserves client source addresses behind a load balancer.
  externalTrafficPolicy: ""
  loadBalancerSourceRanges: []

# The broker's memory budget (node.memory) defaults to 75 % of the memory limit. There is no CPU limit, because
# throttling adds latency for every client.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# On SIGTERM a node disconnects its clients and transfers leadership, which takes a few seconds. The grace period must
# cover that plus preStopSeconds.
terminationGracePeriodSeconds: 60
# Delay between the pod's removal from the Service and SIGTERM, so that load balancers can stop sending traffic.
preStopSeconds: 5

# With three or more nodes, preserves quorum while Kubernetes nodes are drained. With one or two it allows one eviction
# at a time, and the broker is unavailable until that pod is back.
podDisruptionBudget: {enabled: true}

probes:
  # Passes once the admin port is open, which is the first step of a start. Images up to 0.2.0 open it only after they
  # have loaded their data and reached a quorum, so this allows one hour.
  startup: {periodSeconds: 5, failureThreshold: 720}
  # Checks the local process only.
  liveness: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
  # Fails while the node should get no clients, for example without a quorum.
  readiness: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 2}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# These replace the defaults, which prefer to spread the pods across Kubernetes nodes and zones.
affinity: {}
topologySpreadConstraints: []

serviceAccount:
  create: true
  # Empty: a name derived from the release.
  name: ""
  annotations: {}

networkPolicy:
  # Allows only this ingress: clients to the listeners, monitoring to the admin port, and traffic between the nodes.
  enabled: false
  # Lists of NetworkPolicyPeer objects. Empty: any source.
  clientsFrom: []
  monitoringFrom: []

# Both require the Prometheus Operator CRDs. Scraping also requires admin.tokenSecret.
serviceMonitor: {enabled: false, interval: 15s, labels: {}}
prometheusRule: {enabled: false, labels: {}}
