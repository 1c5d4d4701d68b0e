{{- $service := include "ternmq.rolloutService" . }}
{{- if $service }}
# Tells the Jobs through DNS how far the rollout is, so that they need no access to the Kubernetes API.
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  labels: {{- merge (dict "app.kubernetes.io/component" "rollout") (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  clusterIP: None
  selector:
    {{- include "ternmq.selectorLabels" . | nindent 4 }}
    ternmq/revision: {{ include "ternmq.revision" . | quote }}
  ports:
    - {name: admin, port: {{ .Values.admin.port }}, targetPort: admin, protocol: TCP}
{{- end }}
