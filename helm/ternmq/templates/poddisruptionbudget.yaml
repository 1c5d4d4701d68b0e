{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  # Of many nodes three keep the sessions, and two of those are needed; which ones, Kubernetes does not know.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ternmq.selectorLabels" . | nindent 6 }}
{{- end }}
