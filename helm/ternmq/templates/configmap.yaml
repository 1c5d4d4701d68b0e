apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
data:
  ternmq.yaml: |
    {{- include "ternmq.config" . | nindent 4 }}
  # Only pods of the current revision select this key.
  {{ include "ternmq.revision" . }}.yaml: |
    {{- include "ternmq.config" . | nindent 4 }}
