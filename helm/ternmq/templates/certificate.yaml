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
  {{- $key := .Values.tls.certManager.privateKey | default dict }}
  {{- $rsa := eq (toString $key.algorithm) "RSA" }}
  privateKey: {algorithm: {{ ternary "RSA" "ECDSA" $rsa }}, size: {{ $key.size | default (ternary 2048 256 $rsa) }}, rotationPolicy: Always}
  usages: [server auth, digital signature{{ if $rsa }}, key encipherment{{ end }}]
  dnsNames:
    {{- range .Values.tls.certManager.dnsNames }}
    - {{ . | quote }}
    {{- end }}
    {{- if ne (toString .Values.tls.certManager.serviceNames) "false" }}
    - {{ printf "%s.%s.svc" $full .Release.Namespace | quote }}
    - {{ printf "%s.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
    {{- $internal := or .Values.listeners.mqtts.internal .Values.listeners.wss.internal }}
    {{- range .Values.extraListeners }}
    {{- $internal = or $internal (and .internal (has .type (list "mqtts" "wss"))) }}
    {{- end }}
    {{- if $internal }}
    - {{ printf "%s-internal.%s.svc" $full .Release.Namespace | quote }}
    - {{ printf "%s-internal.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
    {{- end }}
    - {{ printf "*.%s-headless.%s.svc.%s" $full .Release.Namespace (include "ternmq.clusterDomain" .) | quote }}
    {{- end }}
{{- end }}
