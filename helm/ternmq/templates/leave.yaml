{{- /* Rendered for every upgrade, because a template cannot know the current number of pods: Argo CD renders without a cluster,
and a rollback reuses an old rendering. Argo CD also runs it before the first sync, when nothing else of the release exists. */ -}}
{{- /* Scaling to zero only stops the nodes: they remain members. */ -}}
{{- if and (int .Values.replicaCount) (ne (toString (.Values.scaleDown).enabled) "false") }}
{{- $env := dict "UPDATED_PODS" (include "ternmq.rolloutService" .) }}
{{- $spec := include "ternmq.jobSpec" (list . "leave" .Values.scaleDown $env) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "ternmq.fullname" . }}-leave{{ include "ternmq.jobSuffix" (list . $spec) }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- $hook := dict
    "helm.sh/hook" "pre-upgrade,pre-rollback"
    "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded"
    "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "ternmq.annotations" (list . $hook) }}
spec: {{- $spec | nindent 2 }}
{{- end }}
