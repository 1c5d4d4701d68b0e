{{- if and .Values.cluster.tls.certManager.enabled (include "ternmq.hasClusterTls" .) }}
{{- $tls := .Values.cluster.tls.certManager }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "ternmq.fullname" . }}-nodes
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  secretName: {{ include "ternmq.clusterTlsSecret" . }}
  issuerRef: {{- toYaml $tls.issuerRef | nindent 4 }}
  duration: {{ $tls.duration }}
  renewBefore: {{ $tls.renewBefore }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  # Each node is both a TLS server and a TLS client.
  usages: [server auth, client auth, digital signature]
  # For the largest possible cluster, so that new pods need not wait for a new certificate.
  dnsNames: {{- include "ternmq.nodes" (list . 32) | nindent 4 }}
{{- end }}
