# Every default has its reason beside it; values.schema.json refuses what is not here.

# Nodes, which are one broker: 1, 3 or 5. Three bear the loss of one, five that of two; 2 and 4 are taken, too, but bear
# no more than 1 and 3 do. The nodes of the first installation keep the sessions; later ones serve clients, and become
# keepers where there are fewer than three. deploy/docs/install.md says how to change the number.
replicaCount: 1

cluster:
  # Mutual TLS between the nodes of several. Without it whoever reaches port 7883 may speak as a node: set it, or
  # networkPolicy. Choose before the first installation; deploy/docs/install.md says how to change it later.
  tls:
    # A secret with tls.crt, tls.key and ca.crt. The certificate is for NAME-0.NAME-headless, NAME-1.NAME-headless ...,
    # where NAME is the stateful set's. Take an authority of its own: any certificate of it makes a node.
    secretName: ""
    # Or let cert-manager make that secret, with an issuer that fills in ca.crt.
    certManager:
      enabled: false
      issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
      duration: 2160h
      renewBefore: 720h

image:
  repository: ternmq
  # The version of the chart's broker where empty.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets in this namespace.
  pullSecrets: []

nameOverride: ""
fullnameOverride: ""

# What clients connect to. Ports are those of the pods and of the service.
listeners:
  mqtt: {enabled: true, port: 1883}
  mqtts: {enabled: false, port: 8883}
  ws: {enabled: false, port: 8083, path: /mqtt}
  wss: {enabled: false, port: 8084, path: /mqtt}

# Certificate of mqtts and wss: a secret of type kubernetes.io/tls, yours or made by cert-manager. The broker takes new
# files over by itself; no restart.
tls:
  secretName: ""
  # Ask clients for a certificate that ca.crt of the secret has signed.
  clientCa: false
  requireClientCert: false
  certManager:
    enabled: false
    issuerRef: {name: "", kind: Issuer, group: cert-manager.io}
    # Names that clients use, such as mqtt.example.org; those of the services are added.
    dnsNames: []
    duration: 2160h
    # The alert TernmqCertificateExpires fires two weeks before the end, so renewal comes earlier.
    renewBefore: 720h

auth:
  # Nobody is let in unless you say whom: there is no password that everybody knows.
  allowAnonymous: false
  # A secret with a password file, made by: ternctl passwd --create passwd alice
  #   kubectl create secret generic mqtt-users --from-file=passwd
  passwordSecret: {name: "", key: passwd}
  # A config map with an access control file in Mosquitto's format.
  aclConfigMap: {name: "", key: acl}

admin:
  port: 8080
  # A secret with the token of the admin port:
  #   kubectl create secret generic ternmq-admin --from-literal=token="$(openssl rand -hex 16)"
  # Without it the port is open inside the pod only: probes run ternctl there, and nobody can scrape /metrics.
  tokenSecret: {name: "", key: token}

# Any further keys of the configuration (ternmq --help-config), for example
#   mqtt: {max_queued_messages: 100000}
# What stands here wins over what the chart writes. Of cluster, only what the chart leaves alone is taken.
config: {}

# More variables of the container, as Kubernetes writes them.
extraEnv: []

persistence:
  # false: data is gone with the pod. For tests.
  enabled: true
  size: 10Gi
  # The cluster's default where empty.
  storageClass: ""
  accessModes: [ReadWriteOnce]

service:
  type: ClusterIP
  annotations: {}
  # Local keeps the clients' addresses where a load balancer leads here.
  externalTrafficPolicy: ""
  loadBalancerSourceRanges: []

# Memory is what the broker measures its budget by (node.memory, 75 % of the limit). There is no limit on CPU: being
# throttled costs every client its latency.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# On SIGTERM a node lets its clients go and hands over to another one, which takes a few seconds. Longer than the pause
# before it and that together.
terminationGracePeriodSeconds: 60
# Seconds between the pod's leaving the service and SIGTERM: the time in which balancers learn of it.
preStopSeconds: 5

# Of three nodes or more a majority stays when machines are emptied. One or two cannot be kept that way: there it lets
# one go at a time, and clients wait for it.
podDisruptionBudget: {enabled: true}

probes:
  # Until it is up, an hour. A large data directory takes time to load, and a node of several answers only when it has
  # found a majority of them; killing it earlier would bring nobody back.
  startup: {periodSeconds: 5, failureThreshold: 720}
  # Does the process work? Asks nothing about others.
  liveness: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
  # Should clients be sent here? Not without a majority of the nodes.
  readiness: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 2}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
# Replaces the chart's own, which keeps the pods of a release on different nodes and zones if possible.
affinity: {}
topologySpreadConstraints: []

serviceAccount:
  create: true
  # The chart's own name where empty.
  name: ""
  annotations: {}

networkPolicy:
  # Lets in: clients to the listeners, monitoring to the admin port, the nodes to one another, nobody else.
  enabled: false
  # Peers as Kubernetes writes them; none: anybody.
  clientsFrom: []
  monitoringFrom: []

# Need the custom resources of prometheus-operator, and admin.tokenSecret, for without it nobody can scrape.
serviceMonitor: {enabled: false, interval: 15s, labels: {}}
prometheusRule: {enabled: false, labels: {}}
