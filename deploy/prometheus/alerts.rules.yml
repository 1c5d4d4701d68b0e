# Each alert has a page in deploy/docs/runbooks.md under its own name. `critical` wakes somebody up,
# `warning` waits until morning. Numbers that depend on a fleet's size are meant to be changed.
# The label `alias` is a second name for routes and silences; a second rule would fire twice.
# Where a metric has two names, the rules use the older one, which nodes of every release have.
# The labels `job`, `namespace` and `service` identify a cluster, so every aggregation keeps them. The last two may be absent.
groups:
  - name: ternmq
    rules:
      - alert: TernmqNodeDown
        expr: up{job="ternmq"} == 0 or ternmq_starting == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: "For one minute, scrapes of the admin port have failed or the node has been starting. In a cluster, clients reconnect to other nodes and fault tolerance is reduced by one node."

      - alert: TernmqNodeMissing
        # A scrape target that vanishes, as a deleted pod's does, has no `up` of 0. The other nodes still miss it.
        expr: |
          max by (job, namespace, service, peer) (ternmq_peer_reachable) == 0
            unless on (job, namespace, service) up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cluster member {{ $labels.peer }} is missing"
          description: "For two minutes no node has reached this member, although no scrape fails. Its scrape target has probably vanished. Fault tolerance is reduced by one node."

      - alert: TernmqNoTargets
        # The first half notices a cluster that has vanished while another one is still scraped.
        expr: |
          (group by (job, namespace, service) (last_over_time(up{job="ternmq"}[1h])) unless on (job, namespace, service) up)
            or absent_over_time(up{job="ternmq"}[1h])
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No TernMQ node is being scraped"
          description: "For five minutes this cluster has had no scrape target. All nodes may be gone, and no other alert can fire."

      - alert: TernmqNodeCutOff
        # Only nodes of several have a lease.
        expr: ternmq_lease_remaining_seconds == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no serving lease"
          description: "The node has served no clients for 30 seconds; ternctl health names a broken link or a lost quorum. If this fires for all nodes, the cluster is unavailable."

      - alert: TernmqQuorumLost
        expr: ternmq_quorum_lost == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost quorum"
          description: "The node has reached too few voters of the cluster directory or of a shard for one minute. Its log names the unreachable nodes."

      - alert: TernmqStoreStuck
        # A node that is cut off waits for shards that work, and has an alert of its own.
        expr: ternmq_store_oldest_request_seconds > 10 unless ternmq_lease_remaining_seconds == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Store requests of {{ $labels.instance }} are stuck"
          description: "The oldest has been unanswered for {{ $value | humanizeDuration }}; ternctl health names the shard and the node."

      - alert: TernmqShardsUnderReplicated
        # Longer than cluster.replace_after and the repair that follows.
        expr: ternmq_under_replicated_shards > 0 or increase(ternmq_snapshots_discarded_total[10m]) > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees shards with too few replicas"
          description: "For 20 minutes, shards have had fewer replicas on running nodes than the replication factor. The log of the directory's leader says why no repair is possible."

      - alert: TernmqRestarts
        # Rolling updates restart all nodes of a cluster equally often, so that alerts only at a higher number.
        # Nodes that were added or removed meanwhile do not count against that.
        expr: |
          changes(process_start_time_seconds{job="ternmq"}[15m]) >= 3
          unless (
            changes(process_start_time_seconds{job="ternmq"}[15m]) < 6
            and on (job, namespace, service) count by (job, namespace, service) (changes(process_start_time_seconds{job="ternmq"}[15m]) >= 2) > 1
            unless on (job, namespace, service) (
              changes(process_start_time_seconds{job="ternmq"}[15m]) < 2
              and process_start_time_seconds{job="ternmq"} offset 10m and process_start_time_seconds{job="ternmq"}
            )
          )
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: "{{ $value }} restarts in the last 15 minutes."

      - alert: TernmqMessagesDropped
        expr: instance_reason:ternmq_messages_dropped:increase15m{reason=~"queue_full|slow_subscriber|handoff_full|quota|too_large|unacknowledged"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is dropping messages: {{ $labels.reason }}"
          description: "{{ $value | humanize }} messages were dropped at a limit in the last 15 minutes. Their publishers may have received an acknowledgement."

      - alert: TernmqMessagesDiscarded
        # Some fleets intend these losses, so they have an alert of their own that can be changed or disabled.
        expr: |
          instance_reason:ternmq_messages_discarded:increase15m > 0
            or instance_reason:ternmq_messages_dropped:increase15m{reason=~"control_character|expired|hook_dropped|hook_refused|stream_full|tenant_full"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is discarding messages: {{ $labels.reason }}"
          description: "{{ $value | humanize }} messages were discarded in the last 15 minutes. Their publishers may have received an acknowledgement."

      - alert: TernmqAuthFailures
        expr: instance_result:ternmq_auth:rate5m{result="refused"} > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "High rate of authentication failures on {{ $labels.instance }}"
          description: "{{ $value | humanize }} failures per second for 10 minutes. Likely causes: a brute-force attack or a bad credential rollout."

      - alert: TernmqAuthUnavailable
        expr: sum by (job, namespace, service, instance) (rate(ternmq_auth_total{result=~"unavailable|busy"}[5m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot authenticate clients"
          description: "{{ $value | humanize }} clients per second are rejected because an authentication provider is unavailable or overloaded."

      - alert: TernmqAuthServiceLeftAlone
        expr: ternmq_auth_http_broken == 1
        for: 2m
        labels: {severity: critical, alias: TernmqAuthCircuitBreakerOpen}
        annotations:
          summary: "Authentication circuit breaker is open on {{ $labels.instance }}"
          description: "The HTTP authentication service failed repeatedly. Clients that depend on it are rejected until a trial request succeeds."

      - alert: TernmqReloadRefused
        expr: increase(ternmq_auth_reloads_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its configuration or credentials"
          description: "The previous files or entries remain in use. The log names the error."

      - alert: TernmqReconnectStorm
        # Clients that move here and stay, as in a rolling restart or a rebalance, change the number of connections and are subtracted.
        expr: |
          sum by (job, namespace, service, instance) (increase(ternmq_connects_total[5m]))
            - sum by (job, namespace, service, instance) (max_over_time(ternmq_connections[5m]) - min_over_time(ternmq_connections[5m]))
            > clamp_min(sum by (job, namespace, service, instance) (max_over_time(ternmq_connections[5m])), 500)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Reconnect storm on {{ $labels.instance }}"
          description: "{{ $value | humanize }} CONNECT packets in 5 minutes added no client. That is more than the node has clients."

      - alert: TernmqSessionsTakenOver
        expr: sum by (job, namespace, service, instance) (rate(ternmq_sessions_taken_over_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Frequent session takeovers on {{ $labels.instance }}"
          description: "{{ $value | humanize }} takeovers per second. Several clients probably share a client identifier."

      - alert: TernmqClientsTurnedAway
        expr: |
          sum by (job, namespace, service, instance) (rate(ternmq_connections_refused_total[5m]))
            + sum by (job, namespace, service, instance) (rate(ternmq_connections_turned_away_total[5m])) > 1
        for: 5m
        labels: {severity: warning, alias: TernmqConnectionsRejected}
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections"
          description: "{{ $value | humanize }} per second, because of a ban or a limit on connections, connection rate, memory or open files."

      # The second half of the next two rules is for nodes before 0.9.
      - alert: TernmqCertificateExpires
        expr: |
          label_replace(
            ternmq_tls_expiry_timestamp_seconds - time() < clamp_max(ternmq_tls_lifetime_seconds / 4, 14 * 86400),
            "listener", "$1", "name", "(.*:[0-9]+)")
            or ((ternmq_tls_certificate_not_after_seconds > 0) - time() < 14 * 86400
              unless on (job, namespace, service, instance) ternmq_tls_lifetime_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate or CRL at {{ $labels.instance }} expires soon: {{ $labels.type }} {{ or $labels.name $labels.listener }} {{ $labels.setting }}"
          description: "Time left: {{ $value | humanizeDuration }}."

      - alert: TernmqCertificateExpiresNow
        expr: |
          label_replace(
            ternmq_tls_expiry_timestamp_seconds - time() < clamp_max(ternmq_tls_lifetime_seconds / 28, 2 * 86400),
            "listener", "$1", "name", "(.*:[0-9]+)")
            or ((ternmq_tls_certificate_not_after_seconds > 0) - time() < 2 * 86400
              unless on (job, namespace, service, instance) ternmq_tls_lifetime_seconds)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A certificate or CRL at {{ $labels.instance }} must be renewed now: {{ $labels.type }} {{ or $labels.name $labels.listener }} {{ $labels.setting }}"
          description: "Time left until new connections fail: {{ $value | humanizeDuration }}."

      - alert: TernmqTlsFilesRefused
        expr: ternmq_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "New TLS files of {{ $labels.listener }} at {{ $labels.instance }} are invalid"
          description: "The previous files remain in use. The log gives the error."

      - alert: TernmqMemoryHigh
        expr: instance:ternmq_memory_used:ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its memory budget"
          description: "{{ $value | humanizePercentage }} of node.memory is in use; backpressure is applied to publishers."

      - alert: TernmqMemoryFull
        expr: instance:ternmq_memory_used:ratio > 0.95
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has exhausted its memory budget"
          description: "{{ $value | humanizePercentage }} of node.memory is in use; clients are rejected unless they resume a session."

      - alert: TernmqFilesRunOut
        expr: instance:process_fds_used:ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors"
          description: "{{ $value | humanizePercentage }} of the limit is in use; each connection needs one."

      - alert: TernmqSlowTurns
        expr: instance:ternmq_turn_seconds:p99_5m > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has slow event loops"
          description: "The p99 duration of an event-loop iteration is {{ $value | humanizeDuration }}, which delays all messages."

      - alert: TernmqSlowAcknowledgements
        expr: instance_path:ternmq_publish_ack_seconds:p99_5m > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has high acknowledgement latency ({{ $labels.path }})"
          description: "The p99 latency from PUBLISH to PUBACK or PUBREC is {{ $value | humanizeDuration }}."

      - alert: TernmqQueuesGrow
        expr: |
          sum by (job, namespace, service, instance) (ternmq_queued_messages) > 100000
            and sum by (job, namespace, service, instance) (deriv(ternmq_queued_messages[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Session queues are growing on {{ $labels.instance }}"
          description: "{{ $value | humanize }} messages are queued for offline or slow clients."

      - alert: TernmqDiskFull
        expr: ternmq_disk_full == 1 or ternmq_journal_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "QoS 1 and 2 publishes are rejected until disk space is freed."

      - alert: TernmqDiskFilling
        expr: predict_linear(ternmq_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: "Extrapolated from the last 6 hours."

      - alert: TernmqSlowSync
        expr: instance:ternmq_journal_sync_seconds:p99_5m > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: "The p99 journal fsync latency is {{ $value | humanizeDuration }}, which delays every durable write."

      - alert: TernmqDiskStalling
        expr: ternmq_journal_slow == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Journal writes are stalling on {{ $labels.instance }}"
          description: "Writes have taken more than 200 ms for a minute. Durable messages wait for them, unless a quorum of other nodes has faster disks."

      - alert: TernmqSlowDiskDemoted
        # The counter shows a demotion that has already ended.
        expr: ternmq_slow_disk_demoted == 1 or increase(ternmq_slow_disk_demotions_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gave up leadership because of its slow disk"
          description: "Its disk was much slower than those of the other nodes, which lead instead until it recovers. The log has the measured latencies."

      - alert: TernmqReplicasDiffer
        expr: increase(ternmq_replicas_differ_total[15m]) > 0
        labels: {severity: warning, alias: TernmqReplicasDiverged}
        annotations:
          summary: "A replica on {{ $labels.instance }} has diverged"
          description: "wrong={{ $labels.wrong }}. With wrong=this, the node resyncs from the majority automatically. With wrong=unknown, no majority agrees and an operator must act."

      - alert: TernmqHookFailing
        expr: sum without (call, cause) (rate(ternmq_hook_failures_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Hook {{ $labels.hook }} is failing on {{ $labels.instance }}"
          description: "The service is down, slow or answers incorrectly. Clients and messages that depend on it are refused."

      # A bridge and its queue move between nodes, so the next four alerts name the bridge instead of a node.
      - alert: TernmqBridgeDisconnected
        expr: max by (job, namespace, service, bridge) (ternmq_bridge_connected) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Bridge {{ $labels.bridge }} is disconnected"
          description: "No node has been connected to the remote broker for 5 minutes. Outgoing messages wait in the bridge's queue."

      - alert: TernmqBridgeQueueOld
        expr: max by (job, namespace, service, bridge) (ternmq_bridge_queue_age_seconds) > 900
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Messages are waiting in the queue of bridge {{ $labels.bridge }}"
          description: "The oldest message has waited for {{ $value | humanizeDuration }}."

      - alert: TernmqBridgeQueueNearlyFull
        expr: |
          max by (job, namespace, service, bridge) (ternmq_bridge_queue_messages / ternmq_bridge_queue_max_messages) > 0.8
            or max by (job, namespace, service, bridge) (ternmq_bridge_queue_bytes / ternmq_bridge_queue_max_bytes) > 0.8
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The queue of bridge {{ $labels.bridge }} is nearly full"
          description: "It is at {{ $value | humanizePercentage }} of its limit. A full queue drops acknowledged messages."

      - alert: TernmqBridgeDropping
        # A message dropped as a loop has crossed the bridge before. TernmqMessagesDropped covers a full queue.
        expr: |
          sum by (job, namespace, service, bridge, direction, reason) (
            instance_bridge_direction_reason:ternmq_bridge_dropped:increase15m{reason!="loop"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "Bridge {{ $labels.bridge }} is dropping messages: {{ $labels.reason }}"
          description: "{{ $value | humanize }} messages in direction {{ $labels.direction }} were dropped in the last 15 minutes. The log names their topics."

      - alert: TernmqBridgeDefinitionsDiffer
        expr: ternmq_bridge_definition_differs == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a different definition of bridge {{ $labels.bridge }}"
          description: "The bridge's rules or settings would change if this node took it over."

      - alert: TernmqTenantQuotaReached
        expr: rate(ternmq_quota_rejections_total{quota=~"max_connections|max_sessions|max_subscriptions|max_stored_bytes"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects a tenant at its {{ $labels.quota }}"
          description: "The node's log names the tenant."

      # A partition's series moves with its leader, so the next five alerts name no node.
      - alert: TernmqStreamFull
        expr: max by (job, namespace, service, stream) (ternmq_stream_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Stream {{ $labels.stream }} is full"
          description: "Matching QoS 1 and 2 publishes are refused, and reach no subscriber."

      - alert: TernmqConsumerLagging
        expr: max by (job, namespace, service, consumer) (ternmq_consumer_lag_seconds) > 900
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Consumer {{ $labels.consumer }} is falling behind"
          description: "Its oldest unfinished message is {{ $value | humanizeDuration }} old."

      - alert: TernmqConsumerBlocked
        expr: max by (job, namespace, service, consumer) (ternmq_consumer_blocked) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumer {{ $labels.consumer }} is blocked"
          description: "65,536 messages of a partition are in flight, retrying or waiting for their topic, so later ones are not delivered."

      - alert: TernmqConsumerLosing
        # A new leader continues the count in a new series, so increase() would miss what a failover adds.
        # The first half is the growth since an earlier sample, or the total if there is none. The second is for a recreated consumer.
        expr: |
          sum by (job, namespace, service, consumer) (
            (max by (job, namespace, service, consumer, partition) (ternmq_consumer_lost_total)
              - (max by (job, namespace, service, consumer, partition) (last_over_time(ternmq_consumer_lost_total[1h] offset 15m))
                <= max by (job, namespace, service, consumer, partition) (ternmq_consumer_lost_total))
              or max by (job, namespace, service, consumer, partition) (ternmq_consumer_lost_total)) > 0
            or max by (job, namespace, service, consumer, partition) (ternmq_consumer_lost_total)
              - min by (job, namespace, service, consumer, partition) (min_over_time(ternmq_consumer_lost_total[15m]))) > 0
        labels: {severity: critical}
        annotations:
          summary: "Consumer {{ $labels.consumer }} is losing messages"
          description: "In the last 15 minutes, its stream deleted {{ $value | humanize }} messages that it had not finished."

      - alert: TernmqDeadLetters
        expr: |
          sum by (job, namespace, service, consumer) (
            (max by (job, namespace, service, consumer, partition) (ternmq_dead_letters_total)
              - (max by (job, namespace, service, consumer, partition) (last_over_time(ternmq_dead_letters_total[1h] offset 15m))
                <= max by (job, namespace, service, consumer, partition) (ternmq_dead_letters_total))
              or max by (job, namespace, service, consumer, partition) (ternmq_dead_letters_total)) > 0
            or max by (job, namespace, service, consumer, partition) (ternmq_dead_letters_total)
              - min by (job, namespace, service, consumer, partition) (min_over_time(ternmq_dead_letters_total[15m]))) > 0
        labels: {severity: warning}
        annotations:
          summary: "Consumer {{ $labels.consumer }} has new dead letters"
          description: "{{ $value | humanize }} messages became dead letters in the last 15 minutes."

      - alert: TernmqSinkDown
        expr: min by (job, namespace, service, sink) (ternmq_sink_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.sink }} cannot write"
          description: "Its target fails, or a node's configuration lacks it. Messages wait in its stream until that is full."

      - alert: TernmqLogLinesDropped
        expr: increase(ternmq_log_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is dropping log lines"
          description: "{{ $value | humanize }} lines were dropped in the last 15 minutes because stderr is read too slowly."
