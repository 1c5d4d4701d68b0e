# DNS names of the pods, and the admin port for monitoring. It includes pods that are not ready, because nodes must
# discover each other before they become ready.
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
    {{- if include "ternmq.isCluster" . }}
    - {name: cluster, port: {{ include "ternmq.clusterPort" . }}, targetPort: cluster, protocol: TCP}
    {{- end }}
