{{- with include "ternmq.servicePorts" (list . true) }}
# The listeners with `internal: true`. This Service has only a cluster IP, whatever service.type is.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ternmq.fullname" $ }}-internal
  labels: {{- merge (dict "app.kubernetes.io/component" "internal") (include "ternmq.labels" $ | fromYaml) | toYaml | nindent 4 }}
  {{- include "ternmq.annotations" (list $ nil) }}
spec:
  {{- range $key := list "ipFamilyPolicy" "ipFamilies" "trafficDistribution" }}
  {{- with index $.Values.service $key }}
  {{- dict $key . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  selector: {{- include "ternmq.selectorLabels" $ | nindent 4 }}
  ports: {{- trim . | nindent 4 }}
{{- end }}
