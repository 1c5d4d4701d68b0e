# Each alert has a page in deploy/docs/runbooks.md under its own name. `critical` wakes somebody up,
# `warning` waits until morning. Numbers that depend on a fleet's size are meant to be changed.
groups:
  - name: ternmq
    rules:
      - alert: TernmqNodeDown
        expr: up{job="ternmq"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Its admin port has not answered for a minute. Its clients are cut off or soon will be; those of a cluster go to other nodes, which bear one loss less."

      - alert: TernmqNodeCutOff
        # Only nodes of several have a lease.
        expr: ternmq_lease_remaining_seconds == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may not serve"
          description: "For half a minute it has not reached a majority of its cluster. If this is so for all nodes, nobody is served."

      - alert: TernmqRestarts
        expr: changes(process_start_time_seconds{job="ternmq"}[15m]) >= 3
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: "{{ $value }} starts within 15 minutes."

      - alert: TernmqMessagesDropped
        # Expiry, and subscribers that were away or do not exist, are everyday life; these reasons are not.
        expr: instance_reason:ternmq_messages_dropped:rate5m{reason=~"queue_full|slow_subscriber|handoff_full|quota|too_large"} > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops messages: {{ $labels.reason }}"
          description: "{{ $value | humanize }} a second for ten minutes."

      - alert: TernmqAuthFailures
        expr: instance_result:ternmq_auth:rate5m{result="refused"} > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Many clients with wrong credentials at {{ $labels.instance }}"
          description: "{{ $value | humanize }} refusals a second for ten minutes: somebody guesses, or a roll-out went wrong."

      - alert: TernmqAuthUnavailable
        expr: sum by (instance) (rate(ternmq_auth_total{result=~"unavailable|busy"}[5m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot find out who clients are"
          description: "New clients are told that the server is unavailable, {{ $value | humanize }} a second."

      - alert: TernmqAuthServiceLeftAlone
        expr: ternmq_auth_http_broken == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The service that knows clients fails for {{ $labels.instance }}"
          description: "It failed so often that it is asked only now and then."

      - alert: TernmqReloadRefused
        expr: increase(ternmq_auth_reloads_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused new password or access files"
          description: "The old ones stay in force; the log names file and line."

      - alert: TernmqReconnectStorm
        # Everybody connected anew within five minutes, and that is many.
        expr: |
          sum by (instance) (increase(ternmq_connects_total[5m])) > 500
            and sum by (instance) (increase(ternmq_connects_total[5m])) > sum by (instance) (ternmq_connections)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.instance }} connect again and again"
          description: "{{ $value | humanize }} CONNECT packets in five minutes, more than there are clients."

      - alert: TernmqSessionsTakenOver
        expr: sum by (instance) (rate(ternmq_sessions_taken_over_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} push each other out"
          description: "{{ $value | humanize }} takeovers a second: several clients use one client identifier."

      - alert: TernmqClientsTurnedAway
        expr: |
          sum by (instance) (rate(ternmq_connections_refused_total[5m]))
            + sum by (instance) (rate(ternmq_connections_turned_away_total[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} turns connections away"
          description: "{{ $value | humanize }} a second, by a limit on connections, their rate, memory or open files."

      - alert: TernmqCertificateExpires
        expr: ternmq_tls_certificate_not_after_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} at {{ $labels.instance }} expires soon"
          description: "In {{ $value | humanizeDuration }}."

      - alert: TernmqCertificateExpiresNow
        expr: ternmq_tls_certificate_not_after_seconds - time() < 2 * 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.listener }} at {{ $labels.instance }} has two days or less"
          description: "In {{ $value | humanizeDuration }} clients will refuse it."

      - alert: TernmqTlsFilesRefused
        expr: ternmq_tls_files_refused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "New TLS files of {{ $labels.listener }} at {{ $labels.instance }} are wrong"
          description: "The old ones serve on; the log says what is wrong."

      - alert: TernmqMemoryHigh
        expr: instance:ternmq_memory_used:ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is short of memory"
          description: "{{ $value | humanizePercentage }} of node.memory; publishers are slowed down."

      - alert: TernmqMemoryFull
        expr: instance:ternmq_memory_used:ratio > 0.95
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no memory left"
          description: "{{ $value | humanizePercentage }} of node.memory; new clients are turned away."

      - alert: TernmqFilesRunOut
        expr: instance:process_fds_used:ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit of open files"
          description: "{{ $value | humanizePercentage }} are in use; each client takes one."

      - alert: TernmqSlowTurns
        expr: instance:ternmq_turn_seconds:p99_5m > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is busy: its threads take long turns"
          description: "One turn in a hundred takes {{ $value | humanizeDuration }}; every message waits for them."

      - alert: TernmqSlowAcknowledgements
        expr: instance_path:ternmq_publish_ack_seconds:p99_5m > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is slow to acknowledge ({{ $labels.path }})"
          description: "One publish in a hundred waits {{ $value | humanizeDuration }} or longer."

      - alert: TernmqQueuesGrow
        expr: |
          sum by (instance) (ternmq_queued_messages) > 100000
            and sum by (instance) (deriv(ternmq_queued_messages[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "More and more messages wait at {{ $labels.instance }}"
          description: "{{ $value | humanize }} messages wait for clients that are away or slow."

      - alert: TernmqDiskFull
        expr: ternmq_disk_full == 1 or ternmq_journal_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The device of {{ $labels.instance }} is full"
          description: "What has to be stored is refused until there is room."

      - alert: TernmqDiskFilling
        expr: predict_linear(ternmq_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The device of {{ $labels.instance }} will be full within a day"
          description: "As it has gone for six hours."

      - alert: TernmqSlowSync
        expr: instance:ternmq_journal_sync_seconds:p99_5m > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The device of {{ $labels.instance }} is slow"
          description: "One sync of the journal in a hundred takes {{ $value | humanizeDuration }} or longer; what has to be stored waits for it."

      - alert: TernmqReplicasDiffer
        expr: increase(ternmq_replicas_differ_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.instance }} has another state than on other nodes"
          description: "Wrong: {{ $labels.wrong }}. Where it is this node, it takes the state of the others by itself."

      - alert: TernmqLogLinesDropped
        expr: increase(ternmq_log_lines_dropped_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} writes its log faster than it is read"
          description: "{{ $value | humanize }} lines are missing in the last 15 minutes."
