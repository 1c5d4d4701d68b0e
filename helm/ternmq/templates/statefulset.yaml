{{- include "ternmq.checks" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ternmq.fullname" . }}
  labels: {{- include "ternmq.labels" . | nindent 4 }}
  {{- include "ternmq.annotations" (list . nil) }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ include "ternmq.fullname" . }}-headless
  # Pods start in parallel, because a node becomes ready only with a quorum.
  podManagementPolicy: Parallel
  updateStrategy: {{- .Values.updateStrategy | default (dict "type" "RollingUpdate") | toYaml | nindent 4 }}
  {{- if not (kindIs "invalid" .Values.minReadySeconds) }}
  minReadySeconds: {{ .Values.minReadySeconds }}
  {{- else if include "ternmq.isCluster" . }}
  # Gives load balancers time to notice a restarted pod before the next one stops.
  minReadySeconds: 10
  {{- end }}
  selector:
    matchLabels: {{- include "ternmq.selectorLabels" . | nindent 6 }}
  # The template does not depend on the number of replicas, so scaling restarts no pod.
  template:
    metadata:
      labels:
        {{- include "ternmq.selectorLabels" . | nindent 8 }}
        {{- with merge (dict) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        # Most keys of the configuration need a restart.
        checksum/config: {{ include "ternmq.configChecksum" . }}
        {{- with merge (dict) (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "ternmq.serviceAccountName" . }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "ternmq.podSettings" . | nindent 6 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "ternmq.selectorLabels" . | nindent 20 }}
        {{- end }}
      topologySpreadConstraints:
        {{- if .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "ternmq.selectorLabels" . | nindent 14 }}
        {{- end }}
      {{- with .Values.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: ternmq
          image: {{ include "ternmq.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [--config, /etc/ternmq/config/ternmq.yaml]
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
            {{- if .Values.cluster.zoneFromPodLabel }}
            - name: TERNMQ_NODE__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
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
            {{- include "ternmq.probe" (list . "/livez") | nindent 12 }}
            timeoutSeconds: {{ .Values.probes.liveness.timeoutSeconds }}
            {{- toYaml .Values.probes.startup | nindent 12 }}
          livenessProbe:
            {{- include "ternmq.probe" (list . "/livez") | nindent 12 }}
            {{- toYaml .Values.probes.liveness | nindent 12 }}
          readinessProbe:
            {{- include "ternmq.probe" (list . "/readyz") | nindent 12 }}
            {{- toYaml .Values.probes.readiness | nindent 12 }}
          lifecycle:
            preStop: {exec: {command: [sleep, "{{ .Values.preStopSeconds }}"]}}
          securityContext: {{- include "ternmq.containerSecurityContext" . | nindent 12 }}
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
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
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ include "ternmq.fullname" . }}}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  {{- with .Values.persistence.retentionPolicy }}
  persistentVolumeClaimRetentionPolicy: {{- toYaml . | nindent 4 }}
  {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          {{- merge (include "ternmq.selectorLabels" . | fromYaml) (.Values.persistence.labels | default dict) | toYaml | nindent 10 }}
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
  {{- end }}
