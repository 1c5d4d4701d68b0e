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
        {{- range include "ternmq.enabledListeners" . | fromYamlArray }}
        - {port: {{ .name }}, protocol: TCP}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector:
            matchLabels: {{- include "ternmq.hookPodLabels" (list $ "test") | nindent 14 }}
      {{- end }}
    - ports:
        - {port: admin, protocol: TCP}
      {{- with .Values.networkPolicy.monitoringFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector:
            matchLabels: {{- include "ternmq.hookPodLabels" (list $ "leave") | nindent 14 }}
        {{- if ($.Values.rebalance).enabled }}
        - podSelector:
            matchLabels: {{- include "ternmq.hookPodLabels" (list $ "rebalance") | nindent 14 }}
        {{- end }}
      {{- end }}
    {{- if include "ternmq.isCluster" . }}
    - ports:
        - {port: cluster, protocol: TCP}
      from:
        - podSelector:
            matchLabels: {{- include "ternmq.selectorLabels" . | nindent 14 }}
    {{- end }}
{{- end }}
