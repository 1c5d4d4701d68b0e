# The Service for MQTT clients.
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
  ports: {{- include "ternmq.servicePorts" (list . false) | trim | nindent 4 }}
