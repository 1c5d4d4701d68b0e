{{- /* Adds label matchers to each of the broker's metrics in a PromQL expression. Arguments: the expression and the matchers. */ -}}
{{- define "ternmq.addMatchers" -}}
{{- range regexFindAll `(?s)"[^"]*"|'[^']*'|[\w:]+(\s*\{)?|.` (first .) -1 -}}
{{- if not (regexMatch `^(up\b|(\w+:)?(ternmq|process)_)` .) }}{{ . }}
{{- else if hasSuffix "{" . }}{{ printf "%s%s," . (last $) }}
{{- else }}{{ printf "%s{%s}" . (last $) }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- if .Values.prometheusRule.enabled }}
{{- $overrides := .Values.prometheusRule.alerts | default dict }}
{{- $unknown := keys $overrides }}
{{- /* The Prometheus Operator gives these labels to a ServiceMonitor's targets. Another scrape configuration may not. */}}
{{- $matchers := printf `namespace="%s",service="%s-headless"` .Release.Namespace (include "ternmq.fullname" .) }}
{{- $groups := concat (.Files.Get "rules/recording.rules.yml" | fromYaml).groups (.Files.Get "rules/alerts.rules.yml" | fromYaml).groups }}
{{- range $group := $groups }}
  {{- $rules := list }}
  {{- range $group.rules }}
    {{- $name := get . "alert" }}
    {{- $unknown = without $unknown $name }}
    {{- $override := get $overrides $name | default dict }}
    {{- $rule := mergeOverwrite . (omit $override "enabled") }}
    {{- if $.Values.serviceMonitor.enabled }}
      {{- $_ := set $rule "expr" (include "ternmq.addMatchers" (list $rule.expr $matchers)) }}
    {{- end }}
    {{- if dig "enabled" true $override }}
      {{- $rules = append $rules $rule }}
    {{- end }}
  {{- end }}
  {{- $_ := set $group "rules" $rules }}
{{- end }}
{{- with $unknown }}
  {{- fail (printf "prometheusRule.alerts: no alert is named %s; see the chart's rules/alerts.rules.yml" (sortAlpha . | join ", ")) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- merge (dict) (.Values.prometheusRule.labels | default dict) (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
