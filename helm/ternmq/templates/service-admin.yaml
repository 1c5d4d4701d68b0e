{{- if ((.Values.ingress).console).enabled }}
# The backend of the console's Ingress. Unlike the headless Service, it selects only pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ternmq.fullname" . }}-admin
  labels: {{- merge (dict "app.kubernetes.io/component" "admin") (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  selector: {{- include "ternmq.selectorLabels" . | nindent 4 }}
  ports:
    - name: admin
      port: {{ .Values.admin.port }}
      targetPort: admin
      protocol: TCP
      appProtocol: {{ if include "ternmq.hasAdminTls" . }}https{{ else }}http{{ end }}
{{- end }}
