# Where clients connect.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- merge (dict) (.Values.service.labels | default dict) (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . .Values.service.annotations) }}
spec:
  {{- /* The other values have the names of the fields. */}}
  {{- range $key, $value := omit .Values.service "labels" "annotations" }}
  {{- if $value }}
  {{- dict $key $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  selector: {{- include "ternmq.selectorLabels" . | nindent 4 }}
  ports:
    {{- range $type := list "mqtt" "mqtts" "ws" "wss" }}
    {{- $listener := index $.Values.listeners $type }}
    {{- if $listener.enabled }}
    - name: {{ $type }}
      port: {{ include "ternmq.servicePort" $listener }}
      targetPort: {{ $type }}
      protocol: TCP
      {{- with $listener.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
    {{- end }}
