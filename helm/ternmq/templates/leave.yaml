{{- /* Rendered for every upgrade, because a template cannot know the current number of pods: Argo CD renders without a cluster,
and a rollback reuses an old rendering. Argo CD also runs it before the first sync, when nothing else of the release exists. */ -}}
{{- define "ternmq.leaveSpec" -}}
{{- $values := .Values.scaleDown | default dict -}}
{{- $timeout := $values.timeoutSeconds | default 900 | int -}}
backoffLimit: 0
# The script's own timeout comes first, and says what it was waiting for.
activeDeadlineSeconds: {{ add $timeout 120 }}
ttlSecondsAfterFinished: 600
template:
  metadata:
    {{- $labels := include "ternmq.hookPodLabels" (list . "leave") | fromYaml }}
    labels: {{- merge $labels ($values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml | nindent 6 }}
    {{- with merge (dict) ($values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) }}
    annotations: {{- toYaml . | nindent 6 }}
    {{- end }}
  spec:
    restartPolicy: Never
    {{- if not .Values.serviceAccount.create }}
    serviceAccountName: {{ include "ternmq.serviceAccountName" . }}
    {{- end }}
    {{- include "ternmq.podSettings" . | nindent 4 }}
    {{- with (.Values.affinity).nodeAffinity }}
    affinity:
      nodeAffinity: {{- toYaml . | nindent 8 }}
    {{- end }}
    containers:
      - name: leave
        image: {{ include "ternmq.image" . | quote }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command:
          - bash
          - -c
          - |
            {{- .Files.Get "files/leave.sh" | nindent 12 }}
        env:
          - {name: STATEFULSET, value: {{ include "ternmq.fullname" . | quote }}}
          - {name: REPLICAS, value: {{ quote .Values.replicaCount }}}
          - {name: ADMIN_PORT, value: {{ quote .Values.admin.port }}}
          - {name: TIMEOUT_SECONDS, value: {{ quote $timeout }}}
          {{- if .Values.admin.tokenSecret.name }}
          - {name: TOKEN_FILE, value: /etc/ternmq/admin/{{ .Values.admin.tokenSecret.key }}}
          {{- end }}
          {{- if include "ternmq.hasAdminTls" . }}
          - {name: TERNCTL_CA_FILE, value: /etc/ternmq/admin-tls/ca.crt}
          - {name: TERNCTL_TLS_SERVER_NAME, value: {{ include "ternmq.adminServerName" . | quote }}}
          {{- end }}
        terminationMessagePolicy: FallbackToLogsOnError
        securityContext: {{- include "ternmq.containerSecurityContext" . | nindent 10 }}
        {{- with $values.resources }}
        resources: {{- toYaml . | nindent 10 }}
        {{- else }}
        resources:
          requests: {cpu: 10m, memory: 16Mi}
          limits: {memory: 64Mi}
        {{- end }}
        {{- if .Values.admin.tokenSecret.name }}
        volumeMounts:
          - {name: admin, mountPath: /etc/ternmq/admin, readOnly: true}
          {{- if include "ternmq.hasAdminTls" . }}
          - {name: admin-tls, mountPath: /etc/ternmq/admin-tls, readOnly: true}
          {{- end }}
    volumes:
      - name: admin
        secret: {secretName: {{ .Values.admin.tokenSecret.name }}, defaultMode: 0440, optional: true}
      {{- if include "ternmq.hasAdminTls" . }}
      - name: admin-tls
        secret: {secretName: {{ include "ternmq.adminTlsSecret" . }}, items: [{key: ca.crt, path: ca.crt}], optional: true}
      {{- end }}
        {{- end }}
{{- end -}}

{{- /* Scaling to zero only stops the nodes: they remain members. */ -}}
{{- if and (int .Values.replicaCount) (ne (toString (.Values.scaleDown).enabled) "false") }}
{{- $spec := include "ternmq.leaveSpec" . }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job is immutable, so `kubectl apply` needs another name for another spec.
  name: {{ include "ternmq.fullname" . }}-leave-{{ sha256sum $spec | trunc 6 }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- $hook := dict
    "helm.sh/hook" "pre-upgrade,pre-rollback"
    "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded"
    "helm.sh/hook-output-log-policy" "hook-failed" }}
  {{- include "ternmq.annotations" (list . $hook) }}
spec: {{- $spec | nindent 2 }}
{{- end }}
