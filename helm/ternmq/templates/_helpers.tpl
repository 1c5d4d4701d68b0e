{{- /* `helm upgrade --reuse-values` ignores this chart's values.yaml. Values that release 0.1.0 did not have may therefore be
missing, and are read as (.Values.a).b or with a default. */ -}}

{{- define "ternmq.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- /* At most 50 characters, so that -headless, and the pods' ordinals and hashes, still fit into 63. */ -}}
{{- define "ternmq.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- $name := include "ternmq.name" . -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.selectorLabels" -}}
app.kubernetes.io/name: {{ include "ternmq.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "ternmq.labels" -}}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimSuffix "-" }}
{{ include "ternmq.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "ternmq.serviceAccountName" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "ternmq.fullname" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.image" -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- with .Values.image.digest }}@{{ . }}{{ end -}}
{{- end -}}

{{- /* Not empty if the image is known to be older than a version. Dot: a list of root and that version. */ -}}
{{- define "ternmq.imageBefore" -}}
{{- $image := (index . 0).Values.image -}}
{{- with $image.version | default $image.tag | toString | regexFind "^v?0[.](0|[1-9][0-9]*)" -}}
{{- if semverCompare (print "<" (index $ 1)) . -}}yes{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Not empty for a cluster. A release that is scaled to zero keeps the objects of one, which its stopping pods may need. */ -}}
{{- define "ternmq.isCluster" -}}
{{- if ne (int .Values.replicaCount) 1 -}}yes{{- end -}}
{{- end -}}

{{- /* The values of all enabled listeners, a YAML list. Each has a name, a type, and its key for error messages. */ -}}
{{- define "ternmq.enabledListeners" -}}
{{- range $type, $listener := .Values.listeners }}
{{- if $listener.enabled }}
- {{ merge (dict "name" $type "type" $type "key" (print "listeners." $type)) $listener | toJson }}
{{- end }}
{{- end }}
{{- range $i, $listener := .Values.extraListeners }}
- {{ merge (dict "key" (printf "extraListeners[%d]" $i)) $listener (dict "path" "/mqtt") | toJson }}
{{- end }}
{{- end -}}

{{- /* Not empty where some listener needs a certificate. */ -}}
{{- define "ternmq.hasTls" -}}
{{- range include "ternmq.enabledListeners" . | fromYamlArray -}}
{{- if has .type (list "mqtts" "wss") -}}yes{{- end -}}
{{- end -}}
{{- end -}}

{{- define "ternmq.tlsSecret" -}}
{{- default (printf "%s-tls" (include "ternmq.fullname" .)) .Values.tls.secretName -}}
{{- end -}}

{{- /* The cluster port. It is not a value, because the bootstrap records it and a change would partition the nodes. */ -}}
{{- define "ternmq.clusterPort" -}}7883{{- end -}}

{{- /* Not empty where nodes show one another certificates. */ -}}
{{- define "ternmq.hasClusterTls" -}}
{{- $tls := .Values.cluster.tls -}}
{{- if and (include "ternmq.isCluster" .) (or $tls.secretName $tls.certManager.enabled) -}}yes{{- end -}}
{{- end -}}

{{- define "ternmq.clusterTlsSecret" -}}
{{- default (printf "%s-nodes" (include "ternmq.fullname" .)) .Values.cluster.tls.secretName -}}
{{- end -}}

{{- /* Names of the pods, as they find one another; also before they are ready. A YAML list. Dot: a list of root and count. */ -}}
{{- define "ternmq.nodes" -}}
{{- $full := include "ternmq.fullname" (index . 0) -}}
{{- range $i := until (index . 1 | int) }}
- {{ printf "%s-%d.%s-headless" $full $i $full }}
{{- end -}}
{{- end -}}

{{- /* cluster.seeds and cluster.expect, such that a bootstrap needs every pod. One pod with data, reachable or not, then keeps the
others from forming a second cluster. Up to five pods, all are expected. Beyond that, which cluster.expect cannot express, three
become the first members, and each seed is listed three times: no vote takes place while `expect` entries are silent. */ -}}
{{- define "ternmq.bootstrap" -}}
{{- $count := int .Values.replicaCount | default 3 -}}
{{- $expect := ternary 3 $count (gt $count 5) -}}
expect: {{ $expect }}
seeds:
  {{- range $node := include "ternmq.nodes" (list . $count) | fromYamlArray }}
  {{- range until (ternary $expect 1 (gt $count $expect)) }}
  - "{{ $node }}:{{ include "ternmq.clusterPort" $ }}"
  {{- end }}
  {{- end }}
{{- end -}}

{{- /* What the chart generates for one listener. Dot: a list of root and the listener's values. */ -}}
{{- define "ternmq.listener" -}}
{{- $root := index . 0 -}}
{{- $listener := index . 1 -}}
{{- $type := $listener.type -}}
type: {{ $type }}
bind: "{{ include "ternmq.anyHost" $root }}:{{ $listener.port }}"
{{- if $listener.proxyProtocol }}
proxy_protocol: true
proxy_from: {{ toJson $root.Values.trustedProxies }}
{{- end }}
{{- if has $type (list "ws" "wss") }}
path: {{ quote $listener.path }}
{{- if $listener.forwardedFor }}
forwarded_for_from: {{ toJson $root.Values.trustedProxies }}
{{- end }}
{{- end }}
{{- if has $type (list "mqtts" "wss") }}
tls:
  cert: /etc/ternmq/tls/tls.crt
  key: /etc/ternmq/tls/tls.key
  {{- if $root.Values.tls.clientCa }}
  client_ca: /etc/ternmq/tls/ca.crt
  require_client_cert: {{ $root.Values.tls.requireClientCert }}
  {{- end }}
{{- end }}
{{- end -}}

{{- /* The listeners as the configuration has them, a YAML list. */ -}}
{{- define "ternmq.listeners" -}}
{{- range include "ternmq.enabledListeners" . | fromYamlArray }}
- {{ mergeOverwrite (include "ternmq.listener" (list $ .) | fromYaml) (.config | default dict) | toJson }}
{{- end -}}
{{- end -}}

{{- /* What the chart writes into ternmq.yaml. */ -}}
{{- define "ternmq.ownConfig" -}}
node:
  data_dir: /var/lib/ternmq
listeners: {{- include "ternmq.listeners" . | nindent 2 }}
auth:
  allow_anonymous: {{ .Values.auth.allowAnonymous }}
  {{- if .Values.auth.passwordSecret.name }}
  password_file: /etc/ternmq/users/{{ .Values.auth.passwordSecret.key }}
  {{- end }}
  {{- if .Values.auth.aclConfigMap.name }}
  acl_file: /etc/ternmq/acl/{{ .Values.auth.aclConfigMap.key }}
  {{- end }}
admin:
  {{- if .Values.admin.tokenSecret.name }}
  http: "{{ include "ternmq.anyHost" . }}:{{ .Values.admin.port }}"
  token_file: /etc/ternmq/admin/{{ .Values.admin.tokenSecret.key }}
  {{- else }}
  http: "127.0.0.1:{{ .Values.admin.port }}"
  {{- end }}
  {{- if include "ternmq.hasAdminTls" . }}
  tls:
    cert: /etc/ternmq/admin-tls/tls.crt
    key: /etc/ternmq/admin-tls/tls.key
  {{- end }}
{{- if include "ternmq.isCluster" . }}
cluster:
  listen: "{{ if .Values.ipv6 }}[::]{{ else }}0.0.0.0{{ end }}:{{ include "ternmq.clusterPort" . }}"
  {{- include "ternmq.bootstrap" . | nindent 2 }}
  {{- /* An image before 0.8.0 would refuse the key. */}}
  {{- if not (or (eq (toString .Values.cluster.autoRejoin) "false") (include "ternmq.imageBefore" (list . "0.8"))) }}
  auto_rejoin: true
  {{- end }}
  {{- if include "ternmq.hasClusterTls" . }}
  tls:
    cert: /etc/ternmq/nodes/tls.crt
    key: /etc/ternmq/nodes/tls.key
    ca: /etc/ternmq/nodes/ca.crt
  {{- end }}
{{- end }}
log:
  format: json
{{- end -}}

{{- define "ternmq.config" -}}
{{- $config := mergeOverwrite (include "ternmq.ownConfig" . | fromYaml) (deepCopy .Values.config) -}}
{{- /* Helm reads an unquoted `off` as false. */ -}}
{{- if kindIs "bool" ($config.log).level -}}
{{- $_ := set $config.log "level" "off" -}}
{{- end -}}
{{- toYaml $config -}}
{{- end -}}

{{- /* Settings as a YAML map with dotted keys, however they were nested. Lists stay whole. Dot: a list of a map and a key prefix. */ -}}
{{- define "ternmq.flatten" -}}
{{- $prefix := index . 1 -}}
{{- range $key, $value := index . 0 }}
{{- if kindIs "map" $value }}
{{- include "ternmq.flatten" (list $value (print $prefix $key ".")) }}
{{- else if not (kindIs "invalid" $value) }}
{{ print $prefix $key | quote }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* How a probe asks: over the network where the admin port is open, else inside. Dot: a list of root and path. */ -}}
{{- define "ternmq.probe" -}}
{{- $root := index . 0 -}}
{{- $path := index . 1 -}}
{{- if $root.Values.admin.tokenSecret.name -}}
httpGet: {path: {{ $path }}, port: admin{{ if include "ternmq.hasAdminTls" $root }}, scheme: HTTPS{{ end }}}
{{- else -}}
exec:
  command: [ternctl, --endpoint, "127.0.0.1:{{ $root.Values.admin.port }}", health{{ if eq $path "/livez" }}, --live{{ end }}]
{{- end -}}
{{- end -}}

{{- /* Checksum of the settings that a running node needs a restart for. Seeds and expect only serve to find the cluster. */ -}}
{{- define "ternmq.configChecksum" -}}
{{- $ignored := list "cluster.seeds" "cluster.expect" -}}
{{- if not (include "ternmq.imageBefore" (list . "0.9")) -}}
{{- $ignored = concat $ignored (.Files.Lines "files/reloadable-keys.txt") -}}
{{- end -}}
{{- $settings := include "ternmq.flatten" (list (include "ternmq.config" . | fromYaml) "") | fromYaml -}}
{{- range keys $settings -}}
{{- if has (splitList "[" . | first) $ignored -}}
{{- $_ := unset $settings . -}}
{{- end -}}
{{- end -}}
{{- toYaml $settings | sha256sum -}}
{{- end -}}

{{- /* The Service of the ready pods of this revision. Empty if no Job needs it. */ -}}
{{- define "ternmq.rolloutService" -}}
{{- if and (gt (int .Values.replicaCount) 1) .Values.admin.tokenSecret.name (ne (toString (.Values.updateStrategy).type) "OnDelete") -}}
{{- include "ternmq.fullname" . }}-{{ include "ternmq.revision" . -}}
{{- end -}}
{{- end -}}

{{- /* Identifies the pod template, and so changes exactly when the pods restart. */ -}}
{{- define "ternmq.revision" -}}
{{- include "ternmq.podTemplate" (list . "none") | fromYaml | toJson | sha256sum | trunc 10 -}}
{{- end -}}

{{- /* The annotations of an object, with their key. Dot: a list of root and the object's own annotations. */ -}}
{{- define "ternmq.annotations" -}}
{{- with merge (dict) (index . 1 | default dict) ((index . 0).Values.commonAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
{{- end -}}
{{- end -}}

{{- define "ternmq.clusterDomain" -}}
{{- .Values.clusterDomain | default "cluster.local" -}}
{{- end -}}

{{- /* The wildcard host of the client listeners and the admin port. */ -}}
{{- define "ternmq.anyHost" -}}
{{- if .Values.ipv6 }}*{{ else }}0.0.0.0{{ end -}}
{{- end -}}

{{- /* Not empty if the admin port speaks HTTPS. */ -}}
{{- define "ternmq.hasAdminTls" -}}
{{- if or (.Values.admin.tls).secretName ((.Values.admin.tls).certManager).enabled -}}yes{{- end -}}
{{- end -}}

{{- define "ternmq.adminTlsSecret" -}}
{{- (.Values.admin.tls).secretName | default (printf "%s-admin-tls" (include "ternmq.fullname" .)) -}}
{{- end -}}

{{- define "ternmq.adminServerName" -}}
{{- (.Values.admin.tls).serverName | default (printf "%s-headless.%s.svc" (include "ternmq.fullname" .) .Release.Namespace) -}}
{{- end -}}

{{- /* The Service that carries a listener. Dot: a list of root and the listener's values. */ -}}
{{- define "ternmq.serviceName" -}}
{{- include "ternmq.fullname" (index . 0) }}{{ if (index . 1).internal }}-internal{{ end -}}
{{- end -}}

{{- /* A Service's ports, a YAML list that may be empty. Dot: a list of root and whether it is the internal Service. */ -}}
{{- define "ternmq.servicePorts" -}}
{{- $root := index . 0 -}}
{{- $internal := index . 1 -}}
{{- range $listener := include "ternmq.enabledListeners" $root | fromYamlArray }}
{{- if eq $internal ($listener.internal | default false) }}
- name: {{ $listener.name }}
  port: {{ include "ternmq.servicePort" $listener }}
  targetPort: {{ $listener.name }}
  protocol: TCP
  {{- with $listener.appProtocol }}
  appProtocol: {{ quote . }}
  {{- end }}
  {{- with $listener.nodePort }}
  nodePort: {{ . }}
  {{- end }}
{{- end }}
{{- end -}}
{{- end -}}

{{- /* The Service port of a listener. Dot: its values. */ -}}
{{- define "ternmq.servicePort" -}}
{{- .servicePort | default .port -}}
{{- end -}}
