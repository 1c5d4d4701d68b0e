{{- $full := include "ternmq.fullname" . }}
{{- $backends := dict
  "ws" (dict "service" (include "ternmq.serviceName" (list . .Values.listeners.ws)) "port" "ws" "path" .Values.listeners.ws.path)
  "console" (dict "service" (printf "%s-admin" $full) "port" "admin" "path" "/") }}
{{- range $name, $ingress := .Values.ingress }}
{{- if $ingress.enabled }}
{{- $backend := index $backends $name }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $full }}-{{ $name }}
  labels: {{- include "ternmq.labels" $ | nindent 4 }}
  {{- include "ternmq.annotations" (list $ $ingress.annotations) }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $ingress.tls }}
  tls: {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $ingress.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: {{ quote $backend.path }}
            pathType: Prefix
            backend: {service: {name: {{ $backend.service }}, port: {name: {{ $backend.port }}}}}
    {{- end }}
{{- end }}
{{- end }}
