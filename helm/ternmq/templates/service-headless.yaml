# The names of the single pods, and the admin port for monitoring. Also while they are not ready, because nodes find one
# another before they are.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ternmq.fullname" . }}-headless
  labels: {{- merge (dict "app.kubernetes.io/component" "pods") (include "ternmq.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ternmq.selectorLabels" . | nindent 4 }}
  ports:
    - {name: admin, port: {{ .Values.admin.port }}, targetPort: admin, protocol: TCP}
    {{- if gt (int .Values.replicaCount) 1 }}
    - {name: cluster, port: {{ include "ternmq.clusterPort" . }}, targetPort: cluster, protocol: TCP}
    {{- end }}
