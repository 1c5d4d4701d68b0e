{{- /* A copy that outlives the next upgrade, for pods that have not been replaced yet. It is a hook because Helm never prunes
those; with helm.sh/resource-policy: keep instead, Helm 3 would refuse to roll back to it. */ -}}
{{- $revision := include "ternmq.revision" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "ternmq.fullname" . }}-{{ $revision }}
  labels:
    {{- include "ternmq.labels" . | nindent 4 }}
    ternmq/revision: {{ quote $revision }}
  {{- /* The weight puts it after the scale-down Job, which can cancel the upgrade. */}}
  {{- $hook := dict
    "helm.sh/hook" "pre-install,pre-upgrade,pre-rollback"
    "helm.sh/hook-weight" "1"
    "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "ternmq.annotations" (list . $hook) }}
data:
  ternmq.yaml: |
    {{- include "ternmq.config" . | nindent 4 }}
