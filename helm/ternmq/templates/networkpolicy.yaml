{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  podSelector:
    matchLabels: {{- include "ternmq.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range $type := list "mqtt" "mqtts" "ws" "wss" }}
        {{- if (index $.Values.listeners $type).enabled }}
        - {port: {{ $type }}, protocol: TCP}
        {{- end }}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - {port: admin, protocol: TCP}
      {{- with .Values.networkPolicy.monitoringFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector:
            matchLabels: {{- include "ternmq.hookPodLabels" (list $ "leave") | nindent 14 }}
      {{- end }}
    {{- if gt (int .Values.replicaCount) 1 }}
    - ports:
        - {port: cluster, protocol: TCP}
      from:
        - podSelector:
            matchLabels: {{- include "ternmq.selectorLabels" . | nindent 14 }}
    {{- end }}
{{- end }}
