{{- /* The StatefulSet's pod template. Dot: a list of root and the revision. */ -}}
{{- define "ternmq.podTemplate" -}}
{{- $revision := index . 1 -}}
{{- with index . 0 -}}
{{- $oldImage := include "ternmq.imageBefore" (list . "0.9") -}}
metadata:
  labels:
    {{- include "ternmq.selectorLabels" . | nindent 4 }}
    ternmq/revision: {{ quote $revision }}
    {{- with merge (dict) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    checksum/config: {{ include "ternmq.configChecksum" . }}
    {{- with merge (dict) (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  serviceAccountName: {{ include "ternmq.serviceAccountName" . }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  {{- include "ternmq.podSettings" . | nindent 2 }}
  affinity:
    {{- if .Values.affinity }}
    {{- toYaml .Values.affinity | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- include "ternmq.selectorLabels" . | nindent 16 }}
    {{- end }}
  topologySpreadConstraints:
    {{- if .Values.topologySpreadConstraints }}
    {{- toYaml .Values.topologySpreadConstraints | nindent 4 }}
    {{- else }}
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "ternmq.selectorLabels" . | nindent 10 }}
    {{- end }}
  {{- with .Values.initContainers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: ternmq
      image: {{ include "ternmq.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [--config, /etc/ternmq/config/ternmq.yaml{{ if not $oldImage }}, --watch-config{{ end }}]
      env:
        # The node name is the pod name.
        - name: TERNMQ_NODE__NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        {{- if include "ternmq.isCluster" . }}
        # A node that has left the cluster rejoins in a new pod, but not after a container restart.
        - name: TERNMQ_NODE__INSTANCE
          valueFrom: {fieldRef: {fieldPath: metadata.uid}}
        - name: TERNMQ_CLUSTER__ADVERTISE
          value: "$(TERNMQ_NODE__NAME).{{ include "ternmq.fullname" . }}-headless:{{ include "ternmq.clusterPort" . }}"
        {{- if not (or $oldImage (hasKey (include "ternmq.flatten" (list .Values.config "") | fromYaml) "node.shutdown_drain")) }}
        # Leaves 15 s of the grace period for the rest of the shutdown.
        - name: TERNMQ_NODE__SHUTDOWN_DRAIN
          value: "{{ sub .Values.terminationGracePeriodSeconds (add .Values.preStopSeconds 15) | max 0 }}s"
        {{- end }}
        {{- if .Values.cluster.zoneFromPodLabel }}
        - name: TERNMQ_NODE__ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- end }}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.envFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      ports:
        {{- range include "ternmq.enabledListeners" . | fromYamlArray }}
        - {name: {{ .name }}, containerPort: {{ .port }}, protocol: TCP}
        {{- end }}
        - {name: admin, containerPort: {{ .Values.admin.port }}, protocol: TCP}
        {{- if include "ternmq.isCluster" . }}
        - {name: cluster, containerPort: {{ include "ternmq.clusterPort" . }}, protocol: TCP}
        {{- end }}
      startupProbe:
        {{- include "ternmq.probe" (list . "/livez") | nindent 8 }}
        timeoutSeconds: {{ .Values.probes.liveness.timeoutSeconds }}
        {{- toYaml .Values.probes.startup | nindent 8 }}
      livenessProbe:
        {{- include "ternmq.probe" (list . "/livez") | nindent 8 }}
        {{- toYaml .Values.probes.liveness | nindent 8 }}
      readinessProbe:
        {{- include "ternmq.probe" (list . "/readyz") | nindent 8 }}
        {{- toYaml .Values.probes.readiness | nindent 8 }}
      lifecycle:
        preStop: {exec: {command: [sleep, "{{ .Values.preStopSeconds }}"]}}
      securityContext: {{- include "ternmq.containerSecurityContext" . | nindent 8 }}
      {{- with .Values.resources }}
      resources: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/ternmq}
        - {name: config, mountPath: /etc/ternmq/config, readOnly: true}
        {{- if include "ternmq.hasTls" . }}
        - {name: tls, mountPath: /etc/ternmq/tls, readOnly: true}
        {{- end }}
        {{- if include "ternmq.hasClusterTls" . }}
        - {name: nodes, mountPath: /etc/ternmq/nodes, readOnly: true}
        {{- end }}
        {{- if .Values.auth.passwordSecret.name }}
        - {name: users, mountPath: /etc/ternmq/users, readOnly: true}
        {{- end }}
        {{- if .Values.auth.aclConfigMap.name }}
        - {name: acl, mountPath: /etc/ternmq/acl, readOnly: true}
        {{- end }}
        {{- if .Values.admin.tokenSecret.name }}
        - {name: admin, mountPath: /etc/ternmq/admin, readOnly: true}
        {{- end }}
        {{- if include "ternmq.hasAdminTls" . }}
        - {name: admin-tls, mountPath: /etc/ternmq/admin-tls, readOnly: true}
        {{- end }}
        {{- range $i, $name := .Values.bridgeSecrets }}
        - {name: bridge-{{ $i }}, mountPath: /etc/ternmq/bridges/{{ $name }}, readOnly: true}
        {{- end }}
        {{- range $i, $name := .Values.hookSecrets }}
        - {name: hook-{{ $i }}, mountPath: /etc/ternmq/hooks/{{ $name }}, readOnly: true}
        {{- end }}
        {{- range $i, $name := .Values.sinkSecrets }}
        - {name: sink-{{ $i }}, mountPath: /etc/ternmq/sinks/{{ $name }}, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.sidecars }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    - name: config
      # The last source that exists provides ternmq.yaml.
      projected:
        sources:
          # For a superseded revision that was deployed without hooks, and so has no copy.
          - configMap: {name: {{ include "ternmq.fullname" . }}}
          # Once this revision is superseded.
          - configMap: {name: {{ include "ternmq.fullname" . }}-{{ $revision }}, optional: true}
          # While it is the release's current revision.
          - configMap: {name: {{ include "ternmq.fullname" . }}, optional: true, items: [{key: {{ $revision }}.yaml, path: ternmq.yaml}]}
    {{- if include "ternmq.hasTls" . }}
    - name: tls
      secret: {secretName: {{ include "ternmq.tlsSecret" . }}, defaultMode: 0440}
    {{- end }}
    {{- if include "ternmq.hasClusterTls" . }}
    - name: nodes
      secret: {secretName: {{ include "ternmq.clusterTlsSecret" . }}, defaultMode: 0440}
    {{- end }}
    {{- if .Values.auth.passwordSecret.name }}
    - name: users
      secret: {secretName: {{ .Values.auth.passwordSecret.name }}, defaultMode: 0440}
    {{- end }}
    {{- if .Values.auth.aclConfigMap.name }}
    - name: acl
      configMap: {name: {{ .Values.auth.aclConfigMap.name }}}
    {{- end }}
    {{- if .Values.admin.tokenSecret.name }}
    - name: admin
      secret: {secretName: {{ .Values.admin.tokenSecret.name }}, defaultMode: 0440}
    {{- end }}
    {{- if include "ternmq.hasAdminTls" . }}
    - name: admin-tls
      secret: {secretName: {{ include "ternmq.adminTlsSecret" . }}, defaultMode: 0440}
    {{- end }}
    {{- range $i, $name := .Values.bridgeSecrets }}
    - name: bridge-{{ $i }}
      secret: {secretName: {{ $name | quote }}, defaultMode: 0440}
    {{- end }}
    {{- range $i, $name := .Values.hookSecrets }}
    - name: hook-{{ $i }}
      secret: {secretName: {{ $name | quote }}, defaultMode: 0440}
    {{- end }}
    {{- range $i, $name := .Values.sinkSecrets }}
    - name: sink-{{ $i }}
      secret: {secretName: {{ $name | quote }}, defaultMode: 0440}
    {{- end }}
    {{- if not .Values.persistence.enabled }}
    - name: data
      emptyDir: {}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}
{{- end -}}
