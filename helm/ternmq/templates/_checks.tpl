{{- /* What a schema cannot say, or not with its reason. Included by the stateful set, so no release goes without. */ -}}
{{- define "ternmq.checks" -}}
{{- $count := int .Values.replicaCount -}}
{{- $full := include "ternmq.fullname" . -}}
{{- /* Empty on the first installation, and for helm template. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $full -}}
{{- if and (eq $count 1) (gt (int .spec.replicas) 1) -}}
{{- fail (printf "replicaCount is 1, but %s has %d nodes: a cluster cannot be scaled down to a standalone node. Keep at least 2, or install a new release and migrate the clients" $full (int .spec.replicas)) -}}
{{- end -}}
{{- end -}}
{{- if and (include "ternmq.nodesToGo" . | fromJsonArray) (not .Values.admin.tokenSecret.name) -}}
{{- fail (printf "replicaCount is %d, fewer than %s has: scaling down removes nodes through the admin API, which requires admin.tokenSecret.name" $count $full) -}}
{{- end -}}
{{- if and (gt $count 1) (not .Values.persistence.enabled) -}}
{{- fail (printf "persistence.enabled is false and replicaCount is %d: every pod restart would lose a replica, and two at once could lose all data. Enable persistence or set replicaCount to 1" $count) -}}
{{- end -}}
{{- range $key := list "listen" "advertise" "seeds" "expect" "tls" -}}
{{- if hasKey (default dict $.Values.config.cluster) $key -}}
{{- fail (printf "config.cluster.%s: cannot be set; the chart generates it from replicaCount and cluster.tls" $key) -}}
{{- end -}}
{{- end -}}
{{- if hasKey (default dict .Values.config.node) "role" -}}
{{- fail "config.node.role: cannot be set; it would apply to every pod, and the chart deploys only servers" -}}
{{- end -}}
{{- $issuer := .Values.cluster.tls.certManager.issuerRef -}}
{{- if and .Values.cluster.tls.certManager.enabled (not $issuer.name) -}}
{{- fail "cluster.tls.certManager needs issuerRef.name, the name of your issuer" -}}
{{- end -}}
{{- $clients := .Values.tls -}}
{{- if and (include "ternmq.hasClusterTls" .) (include "ternmq.hasTls" .) $clients.clientCa (or (eq (include "ternmq.clusterTlsSecret" .) (include "ternmq.tlsSecret" .)) (and .Values.cluster.tls.certManager.enabled $clients.certManager.enabled (eq (toYaml $issuer) (toYaml $clients.certManager.issuerRef)))) -}}
{{- fail "cluster.tls uses the same CA as client certificates (tls.clientCa), so any client could impersonate a node: use a dedicated CA" -}}
{{- end -}}
{{- $open := list -}}
{{- $ports := list (int .Values.admin.port) -}}
{{- if gt $count 1 -}}
{{- $ports = append $ports (include "ternmq.clusterPort" . | int) -}}
{{- end -}}
{{- range $type, $listener := .Values.listeners -}}
{{- if $listener.enabled -}}
{{- $open = append $open $type -}}
{{- if has (int $listener.port) $ports -}}
{{- fail (printf "listeners.%s.port is %d, which is already used by another listener, the admin port or the cluster port" $type (int $listener.port)) -}}
{{- end -}}
{{- $ports = append $ports (int $listener.port) -}}
{{- end -}}
{{- end -}}
{{- if not $open -}}
{{- fail "listeners: none is enabled, so no client could connect; enable at least one" -}}
{{- end -}}
{{- if and (include "ternmq.hasTls" .) (not .Values.tls.secretName) (not .Values.tls.certManager.enabled) -}}
{{- fail "listeners.mqtts and wss need a certificate: set tls.secretName to a secret of type kubernetes.io/tls, or tls.certManager.enabled" -}}
{{- end -}}
{{- if and .Values.tls.certManager.enabled (not .Values.tls.certManager.issuerRef.name) -}}
{{- fail "tls.certManager needs issuerRef.name, the name of your issuer" -}}
{{- end -}}
{{- if and .Values.tls.requireClientCert (not .Values.tls.clientCa) -}}
{{- fail "tls.requireClientCert needs tls.clientCa: true, and ca.crt in the secret" -}}
{{- end -}}
{{- if and .Values.serviceMonitor.enabled (not .Values.admin.tokenSecret.name) -}}
{{- fail "serviceMonitor needs admin.tokenSecret.name: without a token the admin port is reachable only inside the pod" -}}
{{- end -}}
{{- if le (int .Values.terminationGracePeriodSeconds) (int .Values.preStopSeconds) -}}
{{- fail "terminationGracePeriodSeconds must be longer than preStopSeconds, or the broker is killed before it can shut down gracefully" -}}
{{- end -}}
{{- end -}}
