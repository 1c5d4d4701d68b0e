{{- $tls := (.Values.admin.tls).certManager | default dict }}
{{- if $tls.enabled }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "ternmq.fullname" . }}-admin
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  secretName: {{ include "ternmq.adminTlsSecret" . }}
  issuerRef: {{- toYaml $tls.issuerRef | nindent 4 }}
  duration: {{ $tls.duration | default "2160h" }}
  renewBefore: {{ $tls.renewBefore | default "720h" }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [server auth, digital signature]
  dnsNames: {{- prepend ($tls.dnsNames | default list) (include "ternmq.adminServerName" .) | uniq | toYaml | nindent 4 }}
{{- end }}
