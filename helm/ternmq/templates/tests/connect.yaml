{{- /* helm test: says CONNECT and expects a CONNACK, also if it refuses; over TLS or PROXY only that somebody listens. */ -}}
{{- $listener := include "ternmq.enabledListeners" . | fromYamlArray | first | default dict }}
{{- $plain := and (eq (toString $listener.type) "mqtt") (not $listener.proxyProtocol) }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "ternmq.fullname" . }}-test-connect
  # These differ from the brokers' labels, so that no Service selects this pod.
  labels: {{- merge (include "ternmq.hookPodLabels" (list . "test") | fromYaml) (.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "ternmq.annotations" (list . $hook) }}
spec:
  restartPolicy: Never
  {{- include "ternmq.podSettings" . | nindent 2 }}
  containers:
    - name: connect
      image: {{ include "ternmq.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - bash
        - -euc
        - |
          exec 3<>/dev/tcp/{{ include "ternmq.serviceName" (list . $listener) }}/{{ include "ternmq.servicePort" $listener }}
          {{- if $plain }}
          printf '\x10\x10\x00\x04MQTT\x04\x02\x00\x3c\x00\x04test' >&3
          answer=$(timeout 10 head -c 2 <&3 | od -An -tx1)
          echo "answer:$answer"
          test "$answer" = ' 20 02'
          {{- end }}
      securityContext: {{- include "ternmq.containerSecurityContext" . | nindent 8 }}
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
