{{- include "ternmq.checks" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ include "ternmq.fullname" . }}-headless
  # Pods start in parallel, because a node becomes ready only with a quorum.
  podManagementPolicy: Parallel
  updateStrategy: {{- .Values.updateStrategy | default (dict "type" "RollingUpdate") | toYaml | nindent 4 }}
  {{- if not (kindIs "invalid" .Values.minReadySeconds) }}
  minReadySeconds: {{ .Values.minReadySeconds }}
  {{- else if include "ternmq.isCluster" . }}
  # Gives load balancers time to notice a restarted pod before the next one stops.
  minReadySeconds: 10
  {{- end }}
  selector:
    matchLabels: {{- include "ternmq.selectorLabels" . | nindent 6 }}
  # The template does not depend on the number of replicas, so scaling restarts no pod.
  template: {{- include "ternmq.podTemplate" (list . (include "ternmq.revision" .)) | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  {{- with .Values.persistence.retentionPolicy }}
  persistentVolumeClaimRetentionPolicy: {{- toYaml . | nindent 4 }}
  {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          {{- merge (include "ternmq.selectorLabels" . | fromYaml) (.Values.persistence.labels | default dict) | toYaml | nindent 10 }}
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
  {{- end }}
