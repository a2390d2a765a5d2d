# Every alert has its own paragraph in docs/operations.md, which tells what to do.
groups:
  - name: runnel
    rules:
      - alert: RunnelNodeDown
        expr: up{job="runnel"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Writes go on as long as a majority of each group is up."

      - alert: RunnelClusterDown # without a node there is no series that could tell of a group
        expr: absent(up{job="runnel"}) or count by (job) (up{job="runnel"} == 0) >= count by (job) (up{job="runnel"}) / 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Half or more of the nodes do not answer, or Prometheus knows none: there may be no majority that takes records."

      - alert: RunnelNoLeader # also if all nodes that hold the group are down
        expr: |
          max by (group) (runnel_group_leads) == 0
          or max by (group) (last_over_time(runnel_group_leads[6h])) unless max by (group) (runnel_group_leads)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Nobody leads group {{ $labels.group }}: its shards take no records."

      - alert: RunnelReplicaQuarantined
        expr: runnel_group_quarantined == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has taken its copy of group {{ $labels.group }} out of service: it is damaged."

      - alert: RunnelReplicaBehind
        expr: max by (group) (runnel_group_last_index) - on (group) group_right () runnel_group_applied_index > 50000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in group {{ $labels.group }} and does not catch up."

      - alert: RunnelElections
        expr: max by (group) (changes(runnel_group_term[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has elected a leader {{ $value }} times in half an hour."

      - alert: RunnelDiskFull
        expr: runnel_store_spare_bytes <= 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes: its disk is down to the reserve."

      - alert: RunnelDiskFilling
        expr: predict_linear(runnel_store_spare_bytes[6h], 86400) < 0 and runnel_store_spare_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day: {{ $value | humanize1024 }}B are spare then."

      - alert: RunnelSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(runnel_log_sync_seconds_bucket[5m]))) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "One sync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}; every put waits for one."

      - alert: RunnelCertificateExpires
        expr: runnel_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.setting }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. Then nobody can connect there."

      - alert: RunnelBackupOld # where docs/backup.md's metric is written
        expr: time() - max(runnel_backup_last_success_timestamp_seconds) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last backup that succeeded was {{ $value | humanizeDuration }} ago."

      - alert: RunnelReaderBehind
        expr: max by (stream) (runnel_shard_iterator_age_seconds) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Who reads {{ $labels.stream }} is {{ $value | humanizeDuration }} behind. Records that expire unread are lost to him."

      - alert: RunnelWritesThrottled
        expr: sum by (stream) (rate(runnel_shard_write_throttled_records_total[5m])) > 10
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} records a second are refused by the quota of {{ $labels.stream }}: it needs more shards."

      - alert: RunnelDeliveryBehind
        expr: max by (consumer_group) (runnel_consumer_group_lag_seconds{consumer_group=~"delivery[.].+"}) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Delivery stream {{ $labels.consumer_group }} is {{ $value | humanizeDuration }} behind. Records that expire undelivered are lost, after 1 to 7 days if they were put into it."

      - alert: RunnelDeliveryPaused
        expr: max by (delivery_stream_name) (runnel_delivery_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Delivery stream {{ $labels.delivery_stream_name }} is paused. Run 'runnel delivery status' for the reason."
