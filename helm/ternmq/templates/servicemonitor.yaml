{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- merge (dict) (.Values.serviceMonitor.labels | default dict) (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  selector:
    matchLabels:
      {{- include "ternmq.selectorLabels" . | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- with .Values.serviceMonitor.metricRelabelings }}
      metricRelabelings: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if include "ternmq.hasAdminTls" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "ternmq.adminServerName" . }}
        ca: {secret: {name: {{ include "ternmq.adminTlsSecret" . }}, key: ca.crt}}
      {{- end }}
      relabelings:
        # The alert rules expect this job name, and identify a node by its pod name.
        - {targetLabel: job, replacement: ternmq}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
