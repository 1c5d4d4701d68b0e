{{- if and .Values.tls.certManager.enabled (include "ternmq.hasTls" .) }}
{{- $full := include "ternmq.fullname" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $full }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  secretName: {{ include "ternmq.tlsSecret" . }}
  issuerRef: {{- toYaml .Values.tls.certManager.issuerRef | nindent 4 }}
  duration: {{ .Values.tls.certManager.duration }}
  renewBefore: {{ .Values.tls.certManager.renewBefore }}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  usages: [server auth, digital signature]
  dnsNames:
    {{- range .Values.tls.certManager.dnsNames }}
    - {{ . | quote }}
    {{- end }}
    - {{ printf "%s.%s.svc" $full .Release.Namespace | quote }}
    - {{ printf "%s.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
    {{- if or .Values.listeners.mqtts.internal .Values.listeners.wss.internal }}
    - {{ printf "%s-internal.%s.svc" $full .Release.Namespace | quote }}
    - {{ printf "%s-internal.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
    {{- end }}
    - {{ printf "*.%s-headless.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
{{- end }}
