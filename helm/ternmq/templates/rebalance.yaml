{{- $values := .Values.rebalance | default dict }}
{{- $strategy := .Values.updateStrategy | default dict }}
{{- $partial := or (eq (toString $strategy.type) "OnDelete") (int ($strategy.rollingUpdate).partition) }}
{{- if and $values.enabled (gt (int .Values.replicaCount) 1) (not $partial) }}
{{- $env := dict
  "UPDATED_PODS" (include "ternmq.rolloutService" .)
  "RATE" ($values.rate | default 100)
  "DELAY_SECONDS" ($values.delaySeconds | default 30)
  "RECONNECT_TIMEOUT_SECONDS" ($values.reconnectTimeoutSeconds | default 30) }}
{{- $spec := include "ternmq.jobSpec" (list . "rebalance" $values $env) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "ternmq.fullname" . | trunc 46 }}-rebalance{{ include "ternmq.jobSuffix" (list . $spec) }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- $hook := dict
    "helm.sh/hook" "post-upgrade,post-rollback"
    "helm.sh/hook-delete-policy" "before-hook-creation"
    "helm.sh/hook-output-log-policy" "hook-succeeded,hook-failed" }}
  {{- include "ternmq.annotations" (list . $hook) }}
spec: {{- $spec | nindent 2 }}
{{- end }}
