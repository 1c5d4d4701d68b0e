{{- /* A Job is immutable, so `kubectl apply` needs another name for another spec. Helm's upgrades use one name, so that each deletes
a Job that its predecessor left pending, which could otherwise act on outdated values. Dot: a list of root and the spec. */ -}}
{{- define "ternmq.jobSuffix" -}}
{{- if not (index . 0).Release.IsUpgrade }}-{{ index . 1 | sha256sum | trunc 6 }}{{ end -}}
{{- end -}}

{{- /* The spec of a Job that runs files/NAME.sh. Dot: a list of root, NAME, the Job's values and further environment variables. */ -}}
{{- define "ternmq.jobSpec" -}}
{{- $name := index . 1 -}}
{{- $values := index . 2 | default dict -}}
{{- $env := index . 3 -}}
{{- with index . 0 -}}
{{- $timeout := $values.timeoutSeconds | default 900 | int -}}
backoffLimit: 0
# The script's own timeout comes first, and says what it was waiting for.
activeDeadlineSeconds: {{ add $timeout ($values.delaySeconds | default 0) 120 }}
ttlSecondsAfterFinished: 600
template:
  metadata:
    {{- $labels := include "ternmq.hookPodLabels" (list . $name) | fromYaml }}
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
      - name: {{ $name }}
        image: {{ include "ternmq.image" . | quote }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        command:
          - bash
          - -c
          - |
            {{- .Files.Get "files/token.sh" | nindent 12 }}
            {{- printf "files/%s.sh" $name | .Files.Get | nindent 12 }}
        env:
          - {name: STATEFULSET, value: {{ include "ternmq.fullname" . | quote }}}
          - {name: REPLICAS, value: {{ quote .Values.replicaCount }}}
          - {name: ADMIN_PORT, value: {{ quote .Values.admin.port }}}
          - {name: TIMEOUT_SECONDS, value: {{ quote $timeout }}}
          {{- range $key, $value := $env }}
          - {name: {{ $key }}, value: {{ quote $value }}}
          {{- end }}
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
{{- end -}}
