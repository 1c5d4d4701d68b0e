{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  # Any two pods may host replicas of the same shard, so evicting two at once could cost it its quorum.
  maxUnavailable: 1
  {{- with .Values.podDisruptionBudget.unhealthyPodEvictionPolicy }}
  unhealthyPodEvictionPolicy: {{ . }}
  {{- end }}
  selector:
    matchLabels: {{- include "ternmq.selectorLabels" . | nindent 6 }}
{{- end }}
