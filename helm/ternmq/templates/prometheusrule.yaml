{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- merge (dict) (.Values.prometheusRule.labels | default dict) (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  groups:
    {{- range $file := list "rules/recording.rules.yml" "rules/alerts.rules.yml" }}
    {{- toYaml ($.Files.Get $file | fromYaml).groups | nindent 4 }}
    {{- end }}
{{- end }}
