# docs/operations/troubleshooting.md explains how to respond to each alert.
groups:
  - name: runnel
    rules:
      - alert: RunnelNodeDown
        expr: up{job="runnel"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down. Writes continue as long as every Raft group has quorum."

      - alert: RunnelClusterDown # with every node down, there are no per-group series to alert on
        expr: absent(up{job="runnel"}) or count by (job) (up{job="runnel"} == 0) >= count by (job) (up{job="runnel"}) / 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "At least half of the nodes are down, or Prometheus has no runnel targets. The cluster may have lost quorum."

      - alert: RunnelNoLeader # also fires when all of the group's nodes are down
        expr: |
          max by (group) (runnel_group_leads) == 0
          or max by (group) (last_over_time(runnel_group_leads[6h])) unless max by (group) (runnel_group_leads)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Raft group {{ $labels.group }} has no leader. Its shards reject writes."

      - alert: RunnelNotReady
        expr: runnel_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready. Its /readyz says why."

      - alert: RunnelNoNodeReady
        expr: max by (job) (runnel_ready) == 0 unless on (job) (up == 1 unless on (job, instance) runnel_ready) # older releases lack the metric
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node is ready, so a load balancer has nowhere to send requests."

      - alert: RunnelRequestsFailing # the window is shorter than the wait, so one election does not fire it
        expr: rate(runnel_api_failed_calls_total[2m]) / rate(runnel_api_calls_total[2m]) > 0.01
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its {{ $labels.api }} calls with server errors."

      - alert: RunnelReplicaQuarantined
        expr: runnel_group_quarantined == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has quarantined its corrupt replica of Raft group {{ $labels.group }}."

      - alert: RunnelReplicaBehind
        expr: max by (group) (runnel_group_last_index) - on (group) group_right () runnel_group_applied_index > 50000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind in Raft group {{ $labels.group }} and is not catching up."

      - alert: RunnelElections
        expr: max by (group) (changes(runnel_group_term[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Raft group {{ $labels.group }} had {{ $value }} leader elections in 30 minutes."

      - alert: RunnelDiskFull # older releases have only the second metric
        expr: max without (kind) (runnel_health_conditions{kind="disk_full"}) > 0 or runnel_store_spare_bytes <= 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because its disk is full."

      - alert: RunnelDiskFilling
        expr: predict_linear(runnel_store_spare_bytes[6h], 86400) < 0 and runnel_store_spare_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 24 hours (projected spare space: {{ $value | humanize1024 }}B)."

      - alert: RunnelSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(runnel_log_sync_seconds_bucket[5m]))) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "p99 disk sync latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}. Every put waits for a sync."

      - alert: RunnelCertificateExpires
        expr: runnel_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.setting }} certificate on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. New connections will then fail."

      - alert: RunnelBackupOld # requires the backup job to export this metric; see docs/operations/backup.md
        expr: |
          time() - max(runnel_backup_last_success_timestamp_seconds
            or kube_cronjob_status_last_successful_time{cronjob=~".*runnel.*-backup"}) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last successful backup was {{ $value | humanizeDuration }} ago."

      - alert: RunnelBackupMissing # a job that has never succeeded exports nothing
        expr: absent(runnel_backup_last_success_timestamp_seconds or kube_cronjob_status_last_successful_time{cronjob=~".*runnel.*-backup"})
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "No backup job has reported a success for two days. There may be no backup at all."

      - alert: RunnelTierFailing
        expr: runnel_tier_failing_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot move records to tiered storage. Puts continue until the disk is full."

      - alert: RunnelTierReadsFailing
        expr: rate(runnel_tier_request_failures_total{operation="get"}[5m]) / rate(runnel_tier_requests_total[5m]) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Most downloads from tiered storage fail on {{ $labels.instance }}. Consumers cannot read evicted records."

      - alert: RunnelTierBehind
        expr: sum(max by (group) (runnel_tier_pending_bytes)) > 4 * 2^30
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize1024 }}B wait to be uploaded to tiered storage, and cannot leave the local disks."

      - alert: RunnelTierObjectDamaged
        expr: increase(runnel_tier_damaged_reads_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found a missing or corrupt object in tiered storage. Consumers stop at its records."

      - alert: RunnelReaderBehind
        expr: max by (stream) (runnel_shard_iterator_age_seconds) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A consumer of {{ $labels.stream }} is {{ $value | humanizeDuration }} behind. It will miss records that expire before it reads them."

      - alert: RunnelWritesThrottled
        expr: sum by (stream) (rate(runnel_shard_write_throttled_records_total[5m])) > 10
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} records per second are throttled on stream {{ $labels.stream }}. It needs more shards."

      - alert: RunnelDeliveryBehind
        expr: max by (consumer_group) (runnel_consumer_group_lag_seconds{consumer_group=~"delivery[.].+"}) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Delivery stream {{ $labels.consumer_group }} is {{ $value | humanizeDuration }} behind. Undelivered records are lost when they expire (after 1 to 7 days for Direct PUT)."

      - alert: RunnelDeliveryPaused
        expr: max by (delivery_stream_name) (runnel_delivery_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Delivery stream {{ $labels.delivery_stream_name }} is paused. Run 'runnel delivery status' for the reason."

      - alert: RunnelDeadLettersFilling
        expr: max by (delivery_stream_name) (runnel_delivery_dead_letter_cap_ratio) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The dead letters of delivery stream {{ $labels.delivery_stream_name }}, or of its account, use {{ $value | humanizePercentage }} of the cap at which delivery waits. Run 'runnel delivery retry', or 'runnel delivery dead-letters export --discard'."

      - alert: RunnelApplicationFailed
        expr: max by (application) (runnel_sql_failed) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "SQL application {{ $labels.application }} has stopped by itself. Run 'runnel app describe' for the reason."

      - alert: RunnelApplicationBlocked
        expr: max by (application) (runnel_sql_problems) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "SQL application {{ $labels.application }} cannot read or write. Run 'runnel app describe' for the reason."

      - alert: RunnelJobFailed
        expr: time() - max by (kind) (runnel_job_last_failure_timestamp_seconds > 0) < 3600
        labels: {severity: warning}
        annotations:
          summary: "A batch {{ $labels.kind }} has failed in the last hour, and will not be retried."

      - alert: RunnelJobWaiting
        expr: max(runnel_job_longest_wait_seconds) > 3600
        labels: {severity: warning}
        annotations:
          summary: "A batch run has waited for a node for more than an hour."

      - alert: RunnelMirrorBehind
        expr: max by (mirror) (runnel_mirror_lag_seconds) > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind. Losing its source now would lose those records."

      - alert: RunnelApplicationBehind
        expr: max by (application) (runnel_sql_lag_seconds) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "SQL application {{ $labels.application }} is {{ $value | humanizeDuration }} behind. It will miss records that expire before it reads them."

      - alert: RunnelApplicationStateLarge
        expr: max by (application) (runnel_sql_state_bytes / runnel_sql_state_limit_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "SQL application {{ $labels.application }} uses {{ $value | humanizePercentage }} of its state limit, at which it stops."

      # One rule for each kind of condition that "runnel cluster status" lists. RunnelDiskFull is above.
      - alert: RunnelDamage
        expr: runnel_health_conditions{kind="damage"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged data that it has not repaired. Run 'runnel cluster status'."

      - alert: RunnelRecordsLost
        expr: max by (kind) (runnel_health_conditions{kind="records_lost"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Some records have no intact copy left. Run 'runnel cluster status'."

      - alert: RunnelTierObjectMissing
        expr: max by (kind) (runnel_health_conditions{kind="tier_object_missing"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "An object of tiered storage is missing or corrupt. Run 'runnel cluster status'."

      - alert: RunnelServiceFailed
        expr: runnel_health_conditions{kind="service_failed"} > 0
        labels: {severity: warning}
        annotations:
          summary: "A service has failed on {{ $labels.instance }}. Streams are not affected. Run 'runnel cluster status'."

      - alert: RunnelMemoryShort
        expr: runnel_health_conditions{kind="memory_short"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing producers or consumers for lack of memory. Run 'runnel cluster status'."

      - alert: RunnelClockJumped
        expr: runnel_health_conditions{kind="clock_jumped"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped forward and hides records. Correct it before they are deleted. Run 'runnel cluster status'."

      - alert: RunnelReplicaRolledBack
        expr: runnel_health_conditions{kind="replica_rolled_back"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} lacks log entries that it has acknowledged, as after a disk snapshot. Run 'runnel cluster status'."

      - alert: RunnelSequenceReused
        expr: max by (kind) (runnel_health_conditions{kind="sequence_reused"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A reader has resumed from a record that its shard does not have, as after a disk snapshot, and skips records. Run 'runnel cluster status'."

      - alert: RunnelBucketsUnshared
        expr: max by (kind) (runnel_health_conditions{kind="buckets_unshared"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The nodes do not share the directory of --delivery-to, or a node cannot read or write it. Run 'runnel cluster status'."

      - alert: RunnelPeerLink
        expr: runnel_peer_link_broken > 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} cannot reach node {{ $labels.peer }} on port {{ $labels.port }}. Run 'runnel cluster status'."

      - alert: RunnelSlowNode
        expr: max by (kind) (runnel_health_conditions{kind="slow_node"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A node's disk or links are much slower than those of its peers. Run 'runnel cluster status'."

      - alert: RunnelSettingDiffers
        expr: max by (kind) (runnel_health_conditions{kind="setting_differs"}) > 0
        for: 15m # a rolling change takes a while
        labels: {severity: warning}
        annotations:
          summary: "A setting that must be equal on all nodes is not. Run 'runnel cluster status'."

      - alert: RunnelStorageCap
        expr: max by (kind) (runnel_health_conditions{kind="storage_cap"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A stream or an account has reached its storage cap. Run 'runnel cluster status'."

      - alert: RunnelExpiredUnread
        expr: max by (kind) (runnel_health_conditions{kind="expired_unread"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Records have expired before a reader had finished them. Run 'runnel cluster status'."

      - alert: RunnelPausedByRestore
        expr: max by (kind) (runnel_health_conditions{kind="paused_by_restore"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A restore or recovery has paused consumers, whose records expire meanwhile. Run 'runnel cluster status'."

      - alert: RunnelTriggerStalled
        expr: max by (kind) (runnel_health_conditions{kind="trigger_stalled"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A trigger keeps failing, or is disabled while records wait for it. Run 'runnel cluster status'."

      - alert: RunnelQueueStalled
        expr: max by (kind) (runnel_health_conditions{kind="queue_stalled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A queue cannot read its stream. Run 'runnel cluster status'."

      - alert: RunnelCaptureStalled
        expr: max by (kind) (runnel_health_conditions{kind="capture_stalled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The changes of a table do not reach their stream. Run 'runnel cluster status'."

      - alert: RunnelSubscriptionStalled
        expr: max by (kind) (runnel_health_conditions{kind="subscription_stalled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A subscription filter of a log group delivers nothing. Run 'runnel cluster status'."

      - alert: RunnelOutputDenied
        expr: max by (kind) (runnel_health_conditions{kind="output_denied"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Log events or metrics are lost, because a role may not write them. Run 'runnel cluster status'."

      - alert: RunnelApplicationStalled
        expr: max by (kind) (runnel_health_conditions{kind="application_stalled"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A SQL application has stopped by itself, or cannot read or write. Run 'runnel cluster status'."

      - alert: RunnelDeliveryStalled
        expr: max by (kind) (runnel_health_conditions{kind="delivery_stalled"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A delivery stream is paused or keeps failing. Run 'runnel cluster status'."

      - alert: RunnelMirrorStalled
        expr: max by (kind) (runnel_health_conditions{kind="mirror_stalled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A mirror has stopped copying a stream, or keeps failing. Run 'runnel cluster status'."

      - alert: RunnelMirrorGap
        expr: max by (kind) (runnel_health_conditions{kind="mirror_gap"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Records expired at a mirror's source before they were copied. Run 'runnel cluster status'."

      - alert: RunnelMirrorBothWritable
        expr: max by (kind) (runnel_health_conditions{kind="mirror_both_writable"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A promoted stream and its former source both take puts. Run 'runnel cluster status'."

      - alert: RunnelCatalogFilling
        expr: max by (kind) (runnel_health_conditions{kind="catalog_filling"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The catalog is more than 80% full. Run 'runnel cluster status'."

      - alert: RunnelCatalogFull
        expr: max by (kind) (runnel_health_conditions{kind="catalog_full"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The catalog has no room for new tables. Run 'runnel cluster status'."

      - alert: RunnelPartitionsMissing
        expr: max by (kind) (runnel_health_conditions{kind="partitions_missing"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queries miss delivered files, because their partitions are not registered. Run 'runnel cluster status'."
