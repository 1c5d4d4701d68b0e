# What dashboards and alerts ask again and again, computed once. `instance` is a node's admin port.
groups:
  - name: ternmq-recording
    interval: 30s
    rules:
      - record: instance:ternmq_messages_received:rate5m
        expr: sum by (job, namespace, service, instance) (rate(ternmq_messages_received_total[5m]))
      - record: instance:ternmq_messages_sent:rate5m
        expr: sum by (job, namespace, service, instance) (rate(ternmq_messages_sent_total[5m]))
      - record: instance_reason:ternmq_messages_dropped:rate5m
        expr: sum by (job, namespace, service, instance, reason) (rate(ternmq_messages_dropped_total[5m]))
      # increase() alone misses drops before a counter's first sample. The next three rules take the first of these that is above 0:
      # the total of a node that has just started; the growth since an earlier sample, or the total if there is none; increase().
      - record: instance_reason:ternmq_messages_dropped:increase15m
        expr: |
          sum by (job, namespace, service, instance, reason) (
            (ternmq_messages_dropped_total > 0 and on (job, namespace, service, instance) time() - process_start_time_seconds < 900)
              or (ternmq_messages_dropped_total
                - (last_over_time(ternmq_messages_dropped_total[1h] offset 15m) <= ternmq_messages_dropped_total)
                or ternmq_messages_dropped_total) > 0
              or increase(ternmq_messages_dropped_total[15m]))
      - record: instance_reason:ternmq_messages_discarded:increase15m
        expr: |
          sum by (job, namespace, service, instance, reason) (
            (ternmq_messages_discarded_total > 0 and on (job, namespace, service, instance) time() - process_start_time_seconds < 900)
              or (ternmq_messages_discarded_total
                - (last_over_time(ternmq_messages_discarded_total[1h] offset 15m) <= ternmq_messages_discarded_total)
                or ternmq_messages_discarded_total) > 0
              or increase(ternmq_messages_discarded_total[15m]))
      - record: instance_bridge_direction_reason:ternmq_bridge_dropped:increase15m
        expr: |
          sum by (job, namespace, service, instance, bridge, direction, reason) (
            (ternmq_bridge_dropped_total > 0 and on (job, namespace, service, instance) time() - process_start_time_seconds < 900)
              or (ternmq_bridge_dropped_total
                - (last_over_time(ternmq_bridge_dropped_total[1h] offset 15m) <= ternmq_bridge_dropped_total)
                or ternmq_bridge_dropped_total) > 0
              or increase(ternmq_bridge_dropped_total[15m]))
      - record: instance:ternmq_connects:rate5m
        expr: sum by (job, namespace, service, instance) (rate(ternmq_connects_total[5m]))
      - record: instance_result:ternmq_auth:rate5m
        expr: sum by (job, namespace, service, instance, result) (rate(ternmq_auth_total[5m]))
      - record: instance:ternmq_memory_used:ratio
        expr: ternmq_memory_used_bytes / ternmq_memory_budget_bytes
      - record: instance:process_fds_used:ratio
        expr: process_open_fds{job="ternmq"} / (process_max_fds{job="ternmq"} - ternmq_reserved_fds or process_max_fds{job="ternmq"})
      # 0.99: all but one in a hundred are faster.
      - record: instance_path:ternmq_publish_ack_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, namespace, service, instance, path, le) (rate(ternmq_publish_ack_seconds_bucket[5m])))
      - record: instance:ternmq_turn_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, namespace, service, instance, le) (rate(ternmq_turn_seconds_bucket[5m])))
      - record: instance:ternmq_journal_sync_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, namespace, service, instance, le) (rate(ternmq_journal_sync_seconds_bucket[5m])))
