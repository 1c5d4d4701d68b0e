# The chart's default values in release 0.1.0.
replicaCount: 1
cluster:
  tls:
    secretName: ''
    certManager:
      enabled: false
      issuerRef: {name: '', kind: Issuer, group: cert-manager.io}
      duration: 2160h
      renewBefore: 720h
image:
  repository: ternmq
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []
nameOverride: ''
fullnameOverride: ''
listeners:
  mqtt: {enabled: true, port: 1883}
  mqtts: {enabled: false, port: 8883}
  ws: {enabled: false, port: 8083, path: /mqtt}
  wss: {enabled: false, port: 8084, path: /mqtt}
tls:
  secretName: ''
  clientCa: false
  requireClientCert: false
  certManager:
    enabled: false
    issuerRef: {name: '', kind: Issuer, group: cert-manager.io}
    dnsNames: []
    duration: 2160h
    renewBefore: 720h
auth:
  allowAnonymous: false
  passwordSecret: {name: '', key: passwd}
  aclConfigMap: {name: '', key: acl}
admin:
  port: 8080
  tokenSecret: {name: '', key: token}
config: {}
extraEnv: []
persistence:
  enabled: true
  size: 10Gi
  storageClass: ''
  accessModes: [ReadWriteOnce]
service:
  type: ClusterIP
  annotations: {}
  externalTrafficPolicy: ''
  loadBalancerSourceRanges: []
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}
terminationGracePeriodSeconds: 60
preStopSeconds: 5
podDisruptionBudget: {enabled: true}
probes:
  startup: {periodSeconds: 5, failureThreshold: 720}
  liveness: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
  readiness: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 2}
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
affinity: {}
topologySpreadConstraints: []
serviceAccount:
  create: true
  name: ''
  annotations: {}
networkPolicy:
  enabled: false
  clientsFrom: []
  monitoringFrom: []
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}
