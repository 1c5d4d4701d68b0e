{{- /* What a schema cannot say, or not with its reason. Included by the stateful set, so no release goes without. */ -}}
{{- define "ternmq.checks" -}}
{{- $count := int .Values.replicaCount -}}
{{- if and (gt $count 1) (not .Values.persistence.enabled) -}}
{{- fail (printf "persistence.enabled is false and replicaCount is %d: every pod restart would lose a replica, and two at once could lose all data. Enable persistence or set replicaCount to 1" $count) -}}
{{- end -}}
{{- if and (eq $count 0) (eq (toString (.Values.persistence.retentionPolicy).whenScaled) "Delete") -}}
{{- fail "replicaCount 0 would delete all data, because persistence.retentionPolicy.whenScaled is Delete; set it to Retain first" -}}
{{- end -}}
{{- range $key := list "listen" "advertise" "seeds" "expect" "tls" -}}
{{- if hasKey (default dict $.Values.config.cluster) $key -}}
{{- fail (printf "config.cluster.%s: cannot be set; the chart generates it from replicaCount and cluster.tls" $key) -}}
{{- end -}}
{{- end -}}
{{- if hasKey (default dict .Values.config.node) "role" -}}
{{- fail "config.node.role: cannot be set; it would apply to every pod, and the chart deploys only servers" -}}
{{- end -}}
{{- include "ternmq.checkDataDir" . -}}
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
{{- range include "ternmq.enabledListeners" . | fromYamlArray -}}
{{- if has .name (concat $open (list "admin" "cluster")) -}}
{{- fail (printf "%s.name is %s, which another port of the pod already has" .key .name) -}}
{{- end -}}
{{- $open = append $open .name -}}
{{- if has (int .port) $ports -}}
{{- fail (printf "%s.port is %d, which is already used by another listener, the admin port or the cluster port" .key (int .port)) -}}
{{- end -}}
{{- $ports = append $ports (int .port) -}}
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
{{- if and $clients.certManager.enabled (eq (toString $clients.certManager.serviceNames) "false") (not $clients.certManager.dnsNames) -}}
{{- fail "tls.certManager.serviceNames is false, so the certificate would have no name; set tls.certManager.dnsNames" -}}
{{- end -}}
{{- $privateKey := $clients.certManager.privateKey | default dict -}}
{{- if and $privateKey.size (ne (ge (int $privateKey.size) 2048) (eq (toString $privateKey.algorithm) "RSA")) -}}
{{- fail "tls.certManager.privateKey.size must be 256, 384 or 521 for ECDSA, and 2048, 3072 or 4096 for RSA" -}}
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
{{- include "ternmq.checkNetwork" . -}}
{{- include "ternmq.checkAdmin" . -}}
{{- include "ternmq.checkPod" . -}}
{{- include "ternmq.checkMemory" . -}}
{{- end -}}

{{- define "ternmq.checkDataDir" -}}
{{- with (.Values.config.node).data_dir -}}
{{- $path := printf "%s/" (toString . | clean) -}}
{{- $mounted := hasPrefix "/var/lib/ternmq/" $path -}}
{{- range $.Values.extraVolumeMounts -}}
{{- if and (not .readOnly) (hasPrefix (printf "%s/" (clean .mountPath)) $path) -}}
{{- $mounted = true -}}
{{- end -}}
{{- end -}}
{{- if not $mounted -}}
{{- fail (printf "config.node.data_dir: %v is not on a volume, so the data would not outlive the container; use /var/lib/ternmq, a directory below it, or a writable path of extraVolumeMounts" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.checkNetwork" -}}
{{- $service := .Values.service -}}
{{- $ports := list -}}
{{- range $listener := include "ternmq.enabledListeners" . | fromYamlArray -}}
{{- if and $listener.forwardedFor (hasPrefix "mqtt" $listener.type) -}}
{{- fail (printf "%s.forwardedFor needs the type ws or wss; use proxyProtocol" $listener.key) -}}
{{- end -}}
{{- range $key := list "proxyProtocol" "forwardedFor" -}}
{{- if and (index $listener $key) (not $.Values.trustedProxies) -}}
{{- fail (printf "%s.%s needs trustedProxies: list the networks of your load balancers, because the header can claim any client address" $listener.key $key) -}}
{{- end -}}
{{- end -}}
{{- range $key := list "type" "bind" "path" -}}
{{- if hasKey ($listener.config | default dict) $key -}}
{{- fail (printf "%s.config.%s: cannot be set; the chart generates it from %s" $listener.key $key $listener.key) -}}
{{- end -}}
{{- end -}}
{{- if and $listener.nodePort $listener.internal -}}
{{- fail (printf "%s.nodePort would expose an internal listener; remove nodePort or internal" $listener.key) -}}
{{- end -}}
{{- if and $listener.nodePort (eq $service.type "ClusterIP") -}}
{{- fail (printf "%s.nodePort needs service.type NodePort or LoadBalancer" $listener.key) -}}
{{- end -}}
{{- $port := include "ternmq.servicePort" $listener -}}
{{- if has $port $ports -}}
{{- fail (printf "%s.servicePort is %s, which the Service already uses for another listener" $listener.key $port) -}}
{{- end -}}
{{- $ports = append $ports $port -}}
{{- end -}}
{{- if not (include "ternmq.servicePorts" (list . false)) -}}
{{- fail "listeners: all are internal, so the Service would have no port; remove internal and use service.type ClusterIP" -}}
{{- end -}}
{{- range $key := list "loadBalancerIP" "loadBalancerClass" -}}
{{- if and (index $service $key) (ne $service.type "LoadBalancer") -}}
{{- fail (printf "service.%s needs service.type LoadBalancer" $key) -}}
{{- end -}}
{{- end -}}
{{- if and (not .Values.ipv6) (or (has "IPv6" ($service.ipFamilies | default list)) (hasSuffix "DualStack" ($service.ipFamilyPolicy | default ""))) -}}
{{- fail "service.ipFamilies or service.ipFamilyPolicy asks for IPv6, but the broker listens on IPv4 only; set ipv6: true" -}}
{{- end -}}
{{- range $name, $ingress := .Values.ingress -}}
{{- if and $ingress.enabled (not $ingress.hosts) -}}
{{- fail (printf "ingress.%s.hosts is empty; list at least one host name" $name) -}}
{{- end -}}
{{- end -}}
{{- if and ((.Values.ingress).ws).enabled (or (not .Values.listeners.ws.enabled) .Values.listeners.ws.proxyProtocol) -}}
{{- fail "ingress.ws needs listeners.ws.enabled, without proxyProtocol; for client addresses use listeners.ws.forwardedFor" -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.checkAdmin" -}}
{{- $settings := include "ternmq.flatten" (list .Values.config "") | fromYaml -}}
{{- if hasKey $settings "admin.http" -}}
{{- $address := get $settings "admin.http" | toString -}}
{{- /* With a token the probes connect to the pod's address, and otherwise to 127.0.0.1. */ -}}
{{- $hosts := ternary (list "127.0.0.1:" "localhost:" "") (list "[::]:") (empty .Values.admin.tokenSecret.name) | concat (list "0.0.0.0:" "*:") -}}
{{- $port := toString .Values.admin.port -}}
{{- if not (and (hasSuffix $port $address) (has (trimSuffix $port $address) $hosts)) -}}
{{- fail (printf "config.admin.http is %q, which the probes would not reach; remove it, and use admin.port and admin.tokenSecret" $address) -}}
{{- end -}}
{{- end -}}
{{- if not .Values.admin.tokenSecret.name -}}
{{- if (.Values.rebalance).enabled -}}
{{- fail "rebalance needs admin.tokenSecret.name: without a token the admin port is reachable only inside the pod" -}}
{{- end -}}
{{- if ((.Values.ingress).console).enabled -}}
{{- fail "ingress.console needs admin.tokenSecret.name: without a token the admin port is reachable only inside the pod" -}}
{{- end -}}
{{- if or (((.Values.config).admin).jwt).key_file (((.Values.config).admin).jwt).jwks_file -}}
{{- fail "config.admin.jwt needs admin.tokenSecret.name: without a token the admin port is reachable only inside the pod" -}}
{{- end -}}
{{- if include "ternmq.hasAdminTls" . -}}
{{- fail "admin.tls needs admin.tokenSecret.name: without a token the admin port is reachable only inside the pod" -}}
{{- end -}}
{{- end -}}
{{- $certManager := (.Values.admin.tls).certManager -}}
{{- if and ($certManager).enabled (not (($certManager).issuerRef).name) -}}
{{- fail "admin.tls.certManager needs issuerRef.name, the name of your issuer" -}}
{{- end -}}
{{- range $key := list "cert" "key" "client_ca" -}}
{{- if hasKey ((($.Values.config).admin).tls | default dict) $key -}}
{{- fail (printf "config.admin.tls.%s: cannot be set, because probes and scaling down would fail; use admin.tls" $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.checkPod" -}}
{{- range $key := list "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/version" "app.kubernetes.io/managed-by" "helm.sh/chart" -}}
{{- if hasKey ($.Values.commonLabels | default dict) $key -}}
{{- fail (printf "commonLabels.%s: cannot be set; the chart generates it" $key) -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraVolumes -}}
{{- if regexMatch "^(data|config|tls|nodes|users|acl|admin|admin-tls|(bridge|hook|sink)-[0-9]+)$" .name -}}
{{- fail (printf "extraVolumes: the chart uses the name %s for a volume of its own; choose another" .name) -}}
{{- end -}}
{{- end -}}
{{- $strategy := .Values.updateStrategy | default dict -}}
{{- if and $strategy.rollingUpdate (eq (toString $strategy.type) "OnDelete") -}}
{{- fail "updateStrategy.rollingUpdate needs updateStrategy.type RollingUpdate" -}}
{{- end -}}
{{- with get (include "ternmq.flatten" (list .Values.config "") | fromYaml) "node.shutdown_drain" | toString | nospace | regexFind "^[0-9]+[smh]?$" -}}
{{- $seconds := mul (regexFind "[0-9]+" .) (get (dict "m" 60 "h" 3600) (regexFind "[mh]" .) | default 1) -}}
{{- if and $seconds (ge (add $seconds $.Values.preStopSeconds) (int $.Values.terminationGracePeriodSeconds)) -}}
{{- fail (printf "config.node.shutdown_drain is %s, so Kubernetes would kill a stopping pod; raise terminationGracePeriodSeconds" .) -}}
{{- end -}}
{{- end -}}
{{- if and (.Values.rebalance).enabled (eq (toString .Values.service.sessionAffinity) "ClientIP") -}}
{{- fail "rebalance.enabled cannot work with service.sessionAffinity ClientIP, which sends clients back to the same pod" -}}
{{- end -}}
{{- end -}}

{{- /* The bytes of a size such as 1.5Gi, 2 GB or 1e9. Dot: the size. */ -}}
{{- define "ternmq.bytes" -}}
{{- $size := toString . | nospace | lower | trimSuffix "b" -}}
{{- $unit := regexFind "[kmgtp]i?$" $size -}}
{{- $bytes := trimSuffix $unit $size | float64 -}}
{{- range get (dict "k" 1 "m" 2 "g" 3 "t" 4 "p" 5) (trunc 1 $unit) | int | until -}}
{{- $bytes = mulf $bytes (ternary 1024 1000 (hasSuffix "i" $unit)) -}}
{{- end -}}
{{- int64 $bytes -}}
{{- end -}}

{{- define "ternmq.checkMemory" -}}
{{- with $limit := ((.Values.resources).limits).memory -}}
{{- $request := ($.Values.resources.requests).memory | toString -}}
{{- $budget := get (include "ternmq.flatten" (list $.Values.config "") | fromYaml) "node.memory" -}}
{{- /* To Kubernetes, m means a thousandth. */ -}}
{{- range $key, $size := dict "resources.requests.memory" ($request | replace "m" "e-3") "config.node.memory" $budget -}}
{{- if gt (include "ternmq.bytes" $size | int64) (include "ternmq.bytes" $limit | int64) -}}
{{- fail (printf "%s is %v, which exceeds resources.limits.memory (%v); raise the limit too" $key $size $limit) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
