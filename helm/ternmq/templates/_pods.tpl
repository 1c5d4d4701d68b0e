{{- /* What the broker's pods, the Jobs and the test pod have in common. */ -}}

{{- /* The fallbacks equal values.yaml; see the note on --reuse-values in _helpers.tpl. */ -}}
{{- define "ternmq.podSecurityContext" -}}
{{- with .Values.podSecurityContext -}}
{{- toYaml . -}}
{{- else -}}
runAsNonRoot: true
runAsUser: 10001
runAsGroup: 10001
fsGroup: 10001
fsGroupChangePolicy: OnRootMismatch
seccompProfile: {type: RuntimeDefault}
{{- end -}}
{{- end -}}

{{- define "ternmq.containerSecurityContext" -}}
{{- with .Values.securityContext -}}
{{- toYaml . -}}
{{- else -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end -}}
{{- end -}}

{{- /* Fields of a pod's spec. */ -}}
{{- define "ternmq.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- include "ternmq.podSecurityContext" . | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- range $key := list "priorityClassName" "schedulerName" "nodeSelector" "tolerations" "dnsConfig" "hostAliases" }}
{{- with index $.Values $key }}
{{ dict $key . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* Labels of a pod that is no broker, and that the Services must not select. Dot: a list of root and the name's suffix. */ -}}
{{- define "ternmq.hookPodLabels" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: {{ include "ternmq.name" $root | trunc (sub 62 (len (index . 1)) | min 57 | int) }}-{{ index . 1 }}
app.kubernetes.io/instance: {{ $root.Release.Name }}
{{- end -}}
