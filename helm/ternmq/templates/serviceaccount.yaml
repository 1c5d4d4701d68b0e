{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "ternmq.serviceAccountName" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . .Values.serviceAccount.annotations) }}
# The broker does not use the Kubernetes API.
automountServiceAccountToken: false
{{- end }}
