# Default values. values.schema.json rejects unknown keys and wrong types, also below `config`. README.md has examples.

# Number of nodes, from 1 to 32. Three tolerate one failure. Five tolerate two if installed with that number, or with
# config.cluster.replication_factor: 5. Replicas and leaders are spread over all nodes.
# 0 stops all pods and keeps their data. Read "Scaling" in README.md before you change it.
replicaCount: 1

# A Job runs before every upgrade and rollback. If replicaCount is lower than before, it removes the last nodes from the
# cluster before their pods are deleted, which requires admin.tokenSecret. It also holds back a rolling update while a node is missing.
scaleDown:
  # false: run `ternctl cluster leave` yourself before you lower replicaCount.
  enabled: true
  # Time for moving replicas and clients. Give Helm a --timeout that is longer.
  timeoutSeconds: 900
  # For example, to keep a service mesh from injecting a sidecar that never exits.
  podAnnotations: {}
  podLabels: {}
  # Empty: requests 10m of CPU and 16Mi of memory, with a limit of 64Mi.
  resources: {}

# A Job runs `ternctl cluster rebalance` after every upgrade and rollback, once all pods are updated and ready. Requires
# admin.tokenSecret. It is left out with a partition or OnDelete in updateStrategy.
rebalance:
  enabled: false
  # Clients disconnected per second.
  rate: 100
  # Time for the load balancer to notice the last pod.
  delaySeconds: 30
  # The rebalance stops if disconnected clients are not back within this time.
  reconnectTimeoutSeconds: 30
  # Time for the rollout and the rebalance. Give Helm a --timeout that is longer.
  timeoutSeconds: 900
  # As in scaleDown.
  podAnnotations: {}
  podLabels: {}
  resources: {}

cluster:
  # A pod whose volume is stale or corrupt moves its data aside on that volume and rejoins empty, once a quorum of the other
  # pods holds everything. false: it exits with code 3 until you delete its claim. See deploy/docs/recovery.md.
  autoRejoin: true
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
  # sha256:... Takes precedence over the tag.
  digest: ""
  # The TernMQ version of an image that is older than the chart, such as 0.8.0, unless the tag begins with it. The chart then
  # leaves out the options that this version would refuse.
  version: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets in the release's namespace.
  pullSecrets: []

nameOverride: ""
fullnameOverride: ""
# Added to every object and pod, but not to selectors or volume claims, which are immutable.
commonLabels: {}
commonAnnotations: {}

# The Kubernetes cluster's DNS domain, for the names in certificates.
clusterDomain: cluster.local
# Listen on IPv6 as well as IPv4. Required in an IPv6-only cluster, and for a dual-stack Service.
ipv6: false

# Client listeners. Each also accepts:
#   servicePort: 443      the Service's port, if it differs from the container's
#   nodePort: 31883       with service.type NodePort or LoadBalancer
#   appProtocol: tcp      the Service port's appProtocol, for service meshes and gateways
#   internal: true        move it to the ClusterIP Service NAME-internal, so that service.type does not expose it
#   proxyProtocol: true   require a PROXY header (v1 or v2) from trustedProxies, and reject all other connections
#                         If they end TLS, config: {tls: {user_name: cn}} takes the client certificate's name from it
#   forwardedFor: true    ws and wss: take the client's address from the X-Forwarded-For header of trustedProxies
#   config: {}            further keys of the broker's listener, such as max_connections, tenant or tls.crl
listeners:
  mqtt: {enabled: true, port: 1883}
  mqtts: {enabled: false, port: 8883}
  ws: {enabled: false, port: 8083, path: /mqtt}
  wss: {enabled: false, port: 8084, path: /mqtt}
# Further listeners, with the same keys and a name and type, such as {name: legacy, type: mqtts, port: 8884}.
extraListeners: []

# Networks of the load balancers and ingress controllers that may report a client's address, such as 10.0.0.0/8.
trustedProxies: []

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
    # External DNS names, such as mqtt.example.org.
    dnsNames: []
    # Also request the Services' names inside the cluster. Set false for a public CA such as Let's Encrypt, which refuses them.
    serviceNames: true
    # ECDSA, or RSA for older devices. `size` defaults to 256 or 2048 bits.
    privateKey: {algorithm: ECDSA}
    duration: 2160h
    # Keep this above two weeks, when the TernmqCertificateExpires alert fires.
    renewBefore: 720h

auth:
  # There are no default credentials: all clients are rejected until you run `ternctl user add` in a pod, configure
  # other authentication, or enable this.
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
  # JWTs from a login proxy (config.admin.jwt) need it too.
  tokenSecret: {name: "", key: token}
  # HTTPS for the console, the API and /metrics. Requires tokenSecret.
  tls:
    # Secret with tls.crt, tls.key and ca.crt.
    secretName: ""
    # The name in the certificate that the scale-down Job and Prometheus verify. Empty: NAME-headless.NAMESPACE.svc.
    serverName: ""
    # Alternatively, let cert-manager create the Secret, for serverName and dnsNames. The issuer must populate ca.crt.
    certManager:
      enabled: false
      issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
      dnsNames: []
      duration: 2160h
      renewBefore: 720h

# Additional broker configuration (see ternmq --help-config), for example
#   mqtt: {max_queued_messages: 100000}
#   streams: [{name: telemetry, filters: ["sensors/#"], max_age: 7d, max_bytes: 1GiB}]
#   queues: [{name: jobs, filter: "jobs/#"}]
# Overrides what the chart generates. cluster.listen, advertise, seeds, expect and tls cannot be set here, nor can
# node.role. node.data_dir must be on a volume. A change of reloadable keys restarts no pod.
# A stream, queue or sink takes effect when all running pods have it. Together they may take about half of the data volume.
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

# Names of Secrets that hold the files of the sinks in config.sinks. Each is mounted at /etc/ternmq/sinks/NAME. For example:
#   sinkSecrets: [db]
#   config:
#     sinks:
#       - name: db
#         filter: "sensors/#"
#         postgresql: {url: "postgresql://ternmq@postgres/plant", password_file: /etc/ternmq/sinks/db/password, table: readings}
sinkSecrets: []

# Additional environment variables for the container, as a list of Kubernetes EnvVar objects.
extraEnv: []
# EnvFromSource objects. A variable such as TERNMQ_MQTT__MAX_INFLIGHT overrides the configuration file.
envFrom: []

# Volume and VolumeMount objects for the broker, for example with JWT keys, SCRAM users, bans, pre-shared keys or CRLs.
# Avoid subPath: Kubernetes never updates such a file.
extraVolumes: []
extraVolumeMounts: []
# Container objects. They can mount extraVolumes and the volume `data`.
initContainers: []
sidecars: []

# Of an installed release, only retentionPolicy can simply be changed. For the rest, see "Growing the volumes" in README.md.
persistence:
  # false: data is lost when the pod is deleted. For testing only.
  enabled: true
  size: 10Gi
  # Empty: the default StorageClass.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  # Added to new claims.
  labels: {}
  annotations: {}
  # Claims are kept by default. whenDeleted: Delete removes them with the release, and whenScaled: Delete with the pods of a
  # scale-down. With the latter, `kubectl scale --replicas=0` deletes all data.
  retentionPolicy: {}

# The Service for clients. Apart from labels and annotations, these are the fields of its spec; empty ones are left out.
service:
  type: ClusterIP
  labels: {}
  annotations: {}
  # Local preserves client source addresses behind a load balancer.
  externalTrafficPolicy: ""
  internalTrafficPolicy: ""
  trafficDistribution: ""
  loadBalancerSourceRanges: []
  loadBalancerIP: ""
  loadBalancerClass: ""
  clusterIP: ""
  externalIPs: []
  sessionAffinity: ""
  ipFamilyPolicy: ""
  ipFamilies: []

# `hosts` is a list of names, and `tls` a list of IngressTLS objects.
ingress:
  # MQTT over WebSocket, at listeners.ws.path. Requires listeners.ws.
  ws: {enabled: false, className: "", annotations: {}, hosts: [], tls: []}
  # The whole admin port: the console, the API, and /metrics, which needs no token. Requires admin.tokenSecret.
  console: {enabled: false, className: "", annotations: {}, hosts: [], tls: []}

# The broker's memory budget (node.memory) defaults to 75 % of the memory limit. There is no CPU limit, because
# throttling adds latency for every client.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# A stopping pod disconnects its clients gradually, within this period less preStopSeconds and 15 s for the rest of the
# shutdown. config.node.shutdown_drain can shorten that.
terminationGracePeriodSeconds: 60
# Delay between the pod's removal from the Service and SIGTERM, so that load balancers can stop sending traffic.
preStopSeconds: 5

# RollingUpdate, optionally with rollingUpdate.partition for a canary, or OnDelete.
updateStrategy: {type: RollingUpdate}
# How long a restarted pod must be ready before the next one restarts. null: 10 in a cluster, otherwise 0.
minReadySeconds: null

# With three or more nodes, preserves quorum while Kubernetes nodes are drained. With one or two it allows one eviction
# at a time, and the broker is unavailable until that pod is back.
podDisruptionBudget:
  enabled: true
  # AlwaysAllow lets a drain evict unready pods even when the budget is used up.
  unhealthyPodEvictionPolicy: ""

probes:
  # Passes once the admin port is open, which is the first step of a start.
  startup: {periodSeconds: 5, failureThreshold: 720}
  # Checks the local process only.
  liveness: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
  # Fails while the node should get no clients, for example without a quorum, and until its replicas have caught up.
  readiness: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 2}

# The defaults meet the Pod Security Standard "restricted". Set a key to null to remove it, for example runAsUser,
# runAsGroup and fsGroup on OpenShift.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
schedulerName: ""
dnsConfig: {}
hostAliases: []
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
  # Lists of NetworkPolicyPeer objects. Empty: any source. Include the ingress controller in clientsFrom for ingress.ws,
  # and in monitoringFrom for ingress.console. The chart's own Jobs and test pod are always admitted.
  clientsFrom: []
  monitoringFrom: []

# Both require the Prometheus Operator CRDs. Scraping also requires admin.tokenSecret.
serviceMonitor: {enabled: false, interval: 15s, labels: {}, metricRelabelings: []}
prometheusRule:
  # With serviceMonitor, the rules cover only this release. Without it, they cover every target of the job ternmq.
  enabled: false
  labels: {}
  # Changes to single alerts, by name: enabled, expr, for, labels and annotations. Example: {TernmqSlowSync: {for: 30m}}
  alerts: {}
