# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="runnel", instance="a"}', values: "1+0x2 0+0x30"}
      - {series: 'up{job="runnel", instance="b"}', values: "1+0x60"}
    alert_rule_test:
      - {alertname: RunnelNodeDown, eval_time: 4m}
      - alertname: RunnelNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: runnel, instance: a}
            exp_annotations: {summary: "a is down. Writes continue as long as every Raft group has quorum."}

  - interval: 1m
    input_series: # of three nodes one is lost, then another, then all come back
      - {series: 'up{job="runnel", instance="a"}', values: "1x5 0x30 1x10"}
      - {series: 'up{job="runnel", instance="b"}', values: "1x15 0x20 1x10"}
      - {series: 'up{job="runnel", instance="c"}', values: "1x46"}
      - {series: 'up{job="other", instance="d"}', values: "0x46"}
    alert_rule_test:
      - {alertname: RunnelClusterDown, eval_time: 14m}
      - alertname: RunnelClusterDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: runnel}
            exp_annotations: {summary: "At least half of the nodes are down, or Prometheus has no runnel targets. The cluster may have lost quorum."}
      - {alertname: RunnelClusterDown, eval_time: 45m}

  - interval: 1m
    input_series: # the only node is lost, and with it all that it told; then its target
      - {series: 'up{job="runnel", instance="a"}', values: "1x5 0x10 stale"}
      - {series: 'runnel_group_leads{group="1", instance="a"}', values: "1x5 stale"}
    alert_rule_test:
      - {alertname: RunnelClusterDown, eval_time: 5m}
      - {alertname: RunnelNoLeader, eval_time: 5m}
      - alertname: RunnelClusterDown
        eval_time: 10m
        exp_alerts: &down
          - exp_labels: {severity: critical, job: runnel}
            exp_annotations: {summary: "At least half of the nodes are down, or Prometheus has no runnel targets. The cluster may have lost quorum."}
      - {alertname: RunnelClusterDown, eval_time: 30m, exp_alerts: *down}
      - alertname: RunnelNoLeader
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, group: "1"}
            exp_annotations: {summary: "Raft group 1 has no leader. Its shards reject writes."}

  - interval: 5m
    input_series: # 14 days and an hour are left for a, and 60 days for b; the last of two backups is 47 hours old
      - {series: 'runnel_certificate_expiry_timestamp_seconds{instance="a", setting="grpc-tls-cert"}', values: "1213200x48"}
      - {series: 'runnel_certificate_expiry_timestamp_seconds{instance="b", setting="grpc-tls-cert"}', values: "5184000x48"}
      - {series: 'runnel_backup_last_success_timestamp_seconds{instance="a"}', values: "-169200+0x48"}
      - {series: 'runnel_backup_last_success_timestamp_seconds{instance="b"}', values: "-900000+0x48"}
    alert_rule_test:
      - {alertname: RunnelCertificateExpires, eval_time: 50m}
      - alertname: RunnelCertificateExpires
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, setting: grpc-tls-cert}
            exp_annotations: {summary: "The grpc-tls-cert certificate on a expires in 13d 22h 0m 0s. New connections will then fail."}
      - {alertname: RunnelBackupOld, eval_time: 50m}
      - alertname: RunnelBackupOld
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The last successful backup was 2d 2h 0m 0s ago."}

  - interval: 5m
    input_series: # the Helm chart's job first succeeds after 50 hours, and never again; another job always succeeds
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="runnel-backup"}', values: "_x600 180000x650"}
      - {series: 'kube_cronjob_status_last_successful_time{cronjob="other-backup"}', values: "0+300x1250"}
    alert_rule_test:
      - {alertname: RunnelBackupMissing, eval_time: 47h}
      - alertname: RunnelBackupMissing
        eval_time: 49h
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "No backup job has reported a success for two days. There may be no backup at all."}
      - {alertname: RunnelBackupMissing, eval_time: 51h}
      - alertname: RunnelBackupOld
        eval_time: 99h
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "The last successful backup was 2d 1h 0m 0s ago."}

  - interval: 1m
    input_series: # group 1 loses its leader and has another at once, group 2 has none
      - {series: 'runnel_group_leads{group="1", instance="a"}', values: "1x5 0x20"}
      - {series: 'runnel_group_leads{group="1", instance="b"}', values: "0x5 1x20"}
      - {series: 'runnel_group_leads{group="2", instance="a"}', values: "1x5 0x20"}
      - {series: 'runnel_group_leads{group="2", instance="b"}', values: "0x30"}
    alert_rule_test:
      - {alertname: RunnelNoLeader, eval_time: 5m}
      - alertname: RunnelNoLeader
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, group: "2"}
            exp_annotations: {summary: "Raft group 2 has no leader. Its shards reject writes."}

  - interval: 1m
    input_series:
      - {series: 'runnel_group_quarantined{group="3", instance="a"}', values: "0x5 1x5"}
      - {series: 'runnel_group_last_index{group="1", instance="a"}', values: "0+100000x60"}
      - {series: 'runnel_group_last_index{group="1", instance="b"}', values: "0x60"}
      - {series: 'runnel_group_applied_index{group="1", instance="a"}', values: "0+100000x60"}
      - {series: 'runnel_group_applied_index{group="1", instance="b"}', values: "0x60"}
      - {series: 'runnel_group_term{group="1", instance="a"}', values: "1+1x60"}
      - {series: 'runnel_group_term{group="2", instance="a"}', values: "7x60"}
    alert_rule_test:
      - {alertname: RunnelReplicaQuarantined, eval_time: 4m}
      - alertname: RunnelReplicaQuarantined
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, group: "3", instance: a}
            exp_annotations: {summary: "a has quarantined its corrupt replica of Raft group 3."}
      - alertname: RunnelReplicaBehind
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, group: "1", instance: b}
            exp_annotations: {summary: "b is 1.2e+06 entries behind in Raft group 1 and is not catching up."}
      - alertname: RunnelElections
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, group: "1"}
            exp_annotations: {summary: "Raft group 1 had 30 leader elections in 30 minutes."}

  - interval: 2m
    input_series: # 100 GiB go down by 10 an hour on a, and stay on b; c is below the reserve
      - {series: 'runnel_store_spare_bytes{instance="a"}', values: "107374182400-357913941x90"}
      - {series: 'runnel_store_spare_bytes{instance="b"}', values: "107374182400x90"}
      - {series: 'runnel_store_spare_bytes{instance="c"}', values: "-1048576x60"}
    alert_rule_test:
      - alertname: RunnelDiskFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: c}
            exp_annotations: {summary: "c rejects writes because its disk is full."}
      - alertname: RunnelDiskFilling
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "The disk of a will be full within 24 hours (projected spare space: -160GiB)."}

  - interval: 1m
    input_series:
      - {series: 'runnel_log_sync_seconds_bucket{instance="a", le="0.1"}', values: "0+10x60"}
      - {series: 'runnel_log_sync_seconds_bucket{instance="a", le="1"}', values: "0+100x60"}
      - {series: 'runnel_log_sync_seconds_bucket{instance="a", le="+Inf"}', values: "0+100x60"}
      - {series: 'runnel_shard_iterator_age_seconds{stream="s", shard="0"}', values: "7200x60"}
      - {series: 'runnel_shard_iterator_age_seconds{stream="t", shard="0"}', values: "3x60"}
      - {series: 'runnel_shard_write_throttled_records_total{stream="s", shard="0"}', values: "0+1200x60"}
      - {series: 'runnel_shard_write_throttled_records_total{stream="t", shard="0"}', values: "0+60x60"}
    alert_rule_test:
      - alertname: RunnelSlowDisk
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "p99 disk sync latency is 990ms on a. Every put waits for a sync."}
      - alertname: RunnelReaderBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, stream: s}
            exp_annotations: {summary: "A consumer of s is 2h 0m 0s behind. It will miss records that expire before it reads them."}
      - alertname: RunnelWritesThrottled
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, stream: s}
            exp_annotations: {summary: "20 records per second are throttled on stream s. It needs more shards."}

  - interval: 1m
    input_series: # a consumer group of a user has its own alerts; a buffer of 15 minutes is no lag
      - {series: 'runnel_consumer_group_lag_seconds{stream="s", consumer_group="delivery.lake.7", shard="0"}', values: "0+60x120"}
      - {series: 'runnel_consumer_group_lag_seconds{stream="s", consumer_group="delivery.lake.7", shard="1"}', values: "0x120"}
      - {series: 'runnel_consumer_group_lag_seconds{stream="s", consumer_group="delivery.slow.8", shard="0"}', values: "900x120"}
      - {series: 'runnel_consumer_group_lag_seconds{stream="s", consumer_group="deliveryman", shard="0"}', values: "7200x120"}
    alert_rule_test:
      - {alertname: RunnelDeliveryBehind, eval_time: 70m}
      - alertname: RunnelDeliveryBehind
        eval_time: 80m
        exp_alerts:
          - exp_labels: {severity: warning, consumer_group: delivery.lake.7}
            exp_annotations: {summary: "Delivery stream delivery.lake.7 is 1h 20m 0s behind. Undelivered records are lost when they expire (after 1 to 7 days for Direct PUT)."}

  - interval: 1m
    input_series:
      - {series: 'runnel_delivery_paused{instance="a", delivery_stream_name="lake"}', values: "1x120"}
      - {series: 'runnel_delivery_paused{instance="b", delivery_stream_name="lake"}', values: "0x120"}
      - {series: 'runnel_delivery_paused{instance="a", delivery_stream_name="brief"}', values: "1x30 0x90"}
    alert_rule_test:
      - {alertname: RunnelDeliveryPaused, eval_time: 50m}
      - alertname: RunnelDeliveryPaused
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, delivery_stream_name: lake}
            exp_annotations: {summary: "Delivery stream lake is paused. Run 'runnel delivery status' for the reason."}

  - interval: 1m
    input_series:
      - {series: 'runnel_delivery_dead_letter_cap_ratio{instance="a", delivery_stream_name="logs"}', values: "0.85x20"}
      - {series: 'runnel_delivery_dead_letter_cap_ratio{instance="a", delivery_stream_name="few"}', values: "0.1x20"}
    alert_rule_test:
      - {alertname: RunnelDeadLettersFilling, eval_time: 2m}
      - alertname: RunnelDeadLettersFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, delivery_stream_name: logs}
            exp_annotations: {summary: "The dead letters of delivery stream logs, or of its account, use 85% of the cap at which delivery waits. Run 'runnel delivery retry', or 'runnel delivery dead-letters export --discard'."}

  - interval: 1m
    input_series:
      - {series: 'runnel_sql_failed{instance="a", application="sick"}', values: "1x60"}
      - {series: 'runnel_sql_failed{instance="a", application="well"}', values: "0x60"}
      - {series: 'runnel_sql_problems{instance="a", application="sick"}', values: "2x60"}
      - {series: 'runnel_sql_problems{instance="a", application="well"}', values: "1x5 0x55"}
      - {series: 'runnel_sql_lag_seconds{instance="a", application="sick"}', values: "1200x60"}
      - {series: 'runnel_sql_lag_seconds{instance="a", application="well"}', values: "30x60"}
      - {series: 'runnel_sql_state_bytes{instance="a", application="sick"}', values: "90x60"}
      - {series: 'runnel_sql_state_bytes{instance="a", application="well"}', values: "50x60"}
      - {series: 'runnel_sql_state_limit_bytes{instance="a", application="sick"}', values: "100x60"}
      - {series: 'runnel_sql_state_limit_bytes{instance="a", application="well"}', values: "100x60"}
    alert_rule_test:
      - {alertname: RunnelApplicationFailed, eval_time: 3m}
      - alertname: RunnelApplicationFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, application: sick}
            exp_annotations: {summary: "SQL application sick has stopped by itself. Run 'runnel app describe' for the reason."}
      - {alertname: RunnelApplicationBlocked, eval_time: 3m}
      - alertname: RunnelApplicationBlocked
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, application: sick}
            exp_annotations: {summary: "SQL application sick cannot read or write. Run 'runnel app describe' for the reason."}
      - {alertname: RunnelApplicationBehind, eval_time: 3m}
      - alertname: RunnelApplicationBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, application: sick}
            exp_annotations: {summary: "SQL application sick is 20m 0s behind. It will miss records that expire before it reads them."}
      - {alertname: RunnelApplicationStateLarge, eval_time: 3m}
      - alertname: RunnelApplicationStateLarge
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, application: sick}
            exp_annotations: {summary: "SQL application sick uses 90% of its state limit, at which it stops."}

  - interval: 1m
    input_series: # tiered storage fails for 40 minutes on a, and briefly on b
      - {series: 'runnel_tier_failing_seconds{instance="a"}', values: "0+60x40 0x60"}
      - {series: 'runnel_tier_failing_seconds{instance="b"}', values: "0x32 10 70 130 0x60"}
      - {series: 'runnel_tier_requests_total{instance="a", operation="get"}', values: "0+10x100"}
      - {series: 'runnel_tier_request_failures_total{instance="a", operation="get"}', values: "0+10x40 400x60"}
      - {series: 'runnel_tier_requests_total{instance="b", operation="get"}', values: "0+10x100"}
      - {series: 'runnel_tier_request_failures_total{instance="b", operation="get"}', values: "0+1x100"}
      - {series: 'runnel_tier_pending_bytes{instance="a", group="1"}', values: "5368709120x40 0x60"}
      - {series: 'runnel_tier_pending_bytes{instance="b", group="1"}', values: "5368709120x40 0x60"}
      - {series: 'runnel_tier_damaged_reads_total{instance="a"}', values: "0x10 1x90"}
      - {series: 'runnel_tier_damaged_reads_total{instance="b"}', values: "0x100"}
    alert_rule_test:
      - {alertname: RunnelTierFailing, eval_time: 3m}
      - alertname: RunnelTierFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "a cannot move records to tiered storage. Puts continue until the disk is full."}
      - {alertname: RunnelTierFailing, eval_time: 80m}
      - {alertname: RunnelTierReadsFailing, eval_time: 3m}
      - alertname: RunnelTierReadsFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, operation: get}
            exp_annotations: {summary: "Most downloads from tiered storage fail on a. Consumers cannot read evicted records."}
      - {alertname: RunnelTierReadsFailing, eval_time: 80m}
      - {alertname: RunnelTierBehind, eval_time: 3m}
      - alertname: RunnelTierBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "5GiB wait to be uploaded to tiered storage, and cannot leave the local disks."}
      - {alertname: RunnelTierBehind, eval_time: 80m}
      - {alertname: RunnelTierObjectDamaged, eval_time: 3m}
      - alertname: RunnelTierObjectDamaged
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a found a missing or corrupt object in tiered storage. Consumers stop at its records."}
      - {alertname: RunnelTierObjectDamaged, eval_time: 80m}

  - interval: 1m
    input_series:
      - {series: 'runnel_health_conditions{kind="damage", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="records_lost", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="tier_object_missing", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="service_failed", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="memory_short", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="clock_jumped", instance="a"}', values: "1x70"}
      - {series: 'runnel_health_conditions{kind="sequence_reused", instance="a"}', values: "1x70"}
      - {series: 'runnel_health_conditions{kind="replica_rolled_back", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="buckets_unshared", instance="a"}', values: "2x70"}
      - {series: 'runnel_peer_link_broken{node="n2", peer="n3", port="7072", instance="a"}', values: "1x70"}
      - {series: 'runnel_health_conditions{kind="slow_node", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="setting_differs", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="storage_cap", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="expired_unread", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="paused_by_restore", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="trigger_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="mirror_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="mirror_gap", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="mirror_both_writable", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="queue_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="capture_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="subscription_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="output_denied", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="application_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="delivery_stalled", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="catalog_filling", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="catalog_full", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="partitions_missing", instance="a"}', values: "2x70"}
      - {series: 'runnel_health_conditions{kind="damage", instance="b"}', values: "0x70"}
      - {series: 'runnel_health_conditions{kind="disk_full", instance="a"}', values: "1x70"}
      - {series: 'runnel_store_spare_bytes{instance="a"}', values: "4096x70"}
    alert_rule_test:
      - alertname: RunnelDamage
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: critical, kind: damage, instance: a}
            exp_annotations: {summary: "a has damaged data that it has not repaired. Run 'runnel cluster status'."}
      - alertname: RunnelRecordsLost
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: critical, kind: records_lost}
            exp_annotations: {summary: "Some records have no intact copy left. Run 'runnel cluster status'."}
      - alertname: RunnelTierObjectMissing
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: critical, kind: tier_object_missing}
            exp_annotations: {summary: "An object of tiered storage is missing or corrupt. Run 'runnel cluster status'."}
      - alertname: RunnelServiceFailed
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: service_failed, instance: a}
            exp_annotations: {summary: "A service has failed on a. Streams are not affected. Run 'runnel cluster status'."}
      - alertname: RunnelExpiredUnread
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: expired_unread}
            exp_annotations: {summary: "Records have expired before a reader had finished them. Run 'runnel cluster status'."}
      - alertname: RunnelMemoryShort
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: memory_short, instance: a}
            exp_annotations: {summary: "a keeps refusing producers or consumers for lack of memory. Run 'runnel cluster status'."}
      - alertname: RunnelClockJumped
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: clock_jumped, instance: a}
            exp_annotations: {summary: "The clock of a has jumped forward and hides records. Correct it before they are deleted. Run 'runnel cluster status'."}
      - alertname: RunnelSequenceReused
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, kind: sequence_reused}
            exp_annotations: {summary: "A reader has resumed from a record that its shard does not have, as after a disk snapshot, and skips records. Run 'runnel cluster status'."}
      - alertname: RunnelReplicaRolledBack
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: critical, kind: replica_rolled_back, instance: a}
            exp_annotations: {summary: "a lacks log entries that it has acknowledged, as after a disk snapshot. Run 'runnel cluster status'."}
      - alertname: RunnelBucketsUnshared
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: buckets_unshared}
            exp_annotations: {summary: "The nodes do not share the directory of --delivery-to, or a node cannot read or write it. Run 'runnel cluster status'."}
      - alertname: RunnelPeerLink
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, node: n2, peer: n3, port: "7072", instance: a}
            exp_annotations: {summary: "Node n2 cannot reach node n3 on port 7072. Run 'runnel cluster status'."}
      - alertname: RunnelSlowNode
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: slow_node}
            exp_annotations: {summary: "A node's disk or links are much slower than those of its peers. Run 'runnel cluster status'."}
      - alertname: RunnelSettingDiffers
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: setting_differs}
            exp_annotations: {summary: "A setting that must be equal on all nodes is not. Run 'runnel cluster status'."}
      - alertname: RunnelStorageCap
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: storage_cap}
            exp_annotations: {summary: "A stream or an account has reached its storage cap. Run 'runnel cluster status'."}
      - alertname: RunnelPausedByRestore
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: paused_by_restore}
            exp_annotations: {summary: "A restore or recovery has paused consumers, whose records expire meanwhile. Run 'runnel cluster status'."}
      - alertname: RunnelTriggerStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: trigger_stalled}
            exp_annotations: {summary: "A trigger keeps failing, or is disabled while records wait for it. Run 'runnel cluster status'."}
      - alertname: RunnelQueueStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: queue_stalled}
            exp_annotations: {summary: "A queue cannot read its stream. Run 'runnel cluster status'."}
      - alertname: RunnelCaptureStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: capture_stalled}
            exp_annotations: {summary: "The changes of a table do not reach their stream. Run 'runnel cluster status'."}
      - alertname: RunnelSubscriptionStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: subscription_stalled}
            exp_annotations: {summary: "A subscription filter of a log group delivers nothing. Run 'runnel cluster status'."}
      - alertname: RunnelOutputDenied
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: output_denied}
            exp_annotations: {summary: "Log events or metrics are lost, because a role may not write them. Run 'runnel cluster status'."}
      - alertname: RunnelApplicationStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: application_stalled}
            exp_annotations: {summary: "A SQL application has stopped by itself, or cannot read or write. Run 'runnel cluster status'."}
      - alertname: RunnelDeliveryStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: delivery_stalled}
            exp_annotations: {summary: "A delivery stream is paused or keeps failing. Run 'runnel cluster status'."}
      - alertname: RunnelMirrorStalled
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: mirror_stalled}
            exp_annotations: {summary: "A mirror has stopped copying a stream, or keeps failing. Run 'runnel cluster status'."}
      - alertname: RunnelMirrorGap
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: mirror_gap}
            exp_annotations: {summary: "Records expired at a mirror's source before they were copied. Run 'runnel cluster status'."}
      - alertname: RunnelMirrorBothWritable
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: mirror_both_writable}
            exp_annotations: {summary: "A promoted stream and its former source both take puts. Run 'runnel cluster status'."}
      - alertname: RunnelCatalogFilling
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: catalog_filling}
            exp_annotations: {summary: "The catalog is more than 80% full. Run 'runnel cluster status'."}
      - alertname: RunnelCatalogFull
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: catalog_full}
            exp_annotations: {summary: "The catalog has no room for new tables. Run 'runnel cluster status'."}
      - alertname: RunnelPartitionsMissing
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, kind: partitions_missing}
            exp_annotations: {summary: "Queries miss delivered files, because their partitions are not registered. Run 'runnel cluster status'."}
      - alertname: RunnelDiskFull
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: "a rejects writes because its disk is full."}

  - interval: 1m
    input_series: # the lagging mirror moves to another node, and later catches up
      - {series: 'runnel_mirror_lag_seconds{mirror="east", stream="orders", instance="a"}', values: "120x5 stale"}
      - {series: 'runnel_mirror_lag_seconds{mirror="east", stream="orders", instance="b"}', values: "_x6 120x9 0x10"}
      - {series: 'runnel_mirror_lag_seconds{mirror="east", stream="clicks", instance="b"}', values: "1x30"}
      - {series: 'runnel_mirror_lag_seconds{mirror="west", stream="logs", instance="b"}', values: "1x5 300x6 1x20"}
    alert_rule_test:
      - {alertname: RunnelMirrorBehind, eval_time: 9m}
      - alertname: RunnelMirrorBehind
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, mirror: east}
            exp_annotations: {summary: "Mirror east is 2m 0s behind. Losing its source now would lose those records."}
      - {alertname: RunnelMirrorBehind, eval_time: 18m}

  - interval: 1m
    input_series: # a node crashes, and records the failure of its run before it is scraped again
      - {series: 'runnel_job_last_failure_timestamp_seconds{kind="job", instance="a"}', values: "0x4 stale _x4 590x90"}
      - {series: 'runnel_job_last_failure_timestamp_seconds{kind="activity", instance="a"}', values: "0x100"}
      - {series: 'runnel_job_longest_wait_seconds{instance="a"}', values: "0+60x70"}
    alert_rule_test:
      - {alertname: RunnelJobWaiting, eval_time: 59m}
      - alertname: RunnelJobWaiting
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "A batch run has waited for a node for more than an hour."}
      - {alertname: RunnelJobFailed, eval_time: 3m}
      - alertname: RunnelJobFailed
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, kind: job}
            exp_annotations: {summary: "A batch job has failed in the last hour, and will not be retried."}
      - {alertname: RunnelJobFailed, eval_time: 71m}

  - interval: 1m
    input_series: # a restarts; b stays unready; then all are. The other cluster has a node of an older release.
      - {series: 'runnel_ready{job="runnel", instance="a"}', values: "1 1 0 1x16 0x10"}
      - {series: 'runnel_ready{job="runnel", instance="b"}', values: "1x4 0x25"}
      - {series: 'up{job="runnel", instance="a"}', values: "1x30"}
      - {series: 'up{job="runnel", instance="b"}', values: "1x30"}
      - {series: 'runnel_ready{job="mixed", instance="new"}', values: "1x15 0x15"}
      - {series: 'up{job="mixed", instance="new"}', values: "1x30"}
      - {series: 'up{job="mixed", instance="old"}', values: "1x30"}
    alert_rule_test:
      - {alertname: RunnelNotReady, eval_time: 4m}
      - alertname: RunnelNotReady
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: runnel, instance: b}
            exp_annotations: {summary: "b is running but not ready. Its /readyz says why."}
      - {alertname: RunnelNoNodeReady, eval_time: 19m}
      - alertname: RunnelNoNodeReady
        eval_time: 22m
        exp_alerts:
          - exp_labels: {severity: critical, job: runnel}
            exp_annotations: {summary: "No node is ready, so a load balancer has nowhere to send requests."}

  - interval: 1m
    input_series: # a fails a quarter of its AWS calls for ten minutes; b meets one election; c fails rarely; d is idle
      - {series: 'runnel_api_calls_total{api="aws", instance="a"}', values: "0+600x30"}
      - {series: 'runnel_api_failed_calls_total{api="aws", instance="a"}', values: "0x4 150+150x9 1500x15"}
      - {series: 'runnel_api_calls_total{api="grpc", instance="b"}', values: "0+600x30"}
      - {series: 'runnel_api_failed_calls_total{api="grpc", instance="b"}', values: "0x4 300x25"}
      - {series: 'runnel_api_calls_total{api="grpc", instance="c"}', values: "0+600x30"}
      - {series: 'runnel_api_failed_calls_total{api="grpc", instance="c"}', values: "0+1x30"}
      - {series: 'runnel_api_calls_total{api="grpc", instance="d"}', values: "0x30"}
      - {series: 'runnel_api_failed_calls_total{api="grpc", instance="d"}', values: "0x30"}
    alert_rule_test:
      - {alertname: RunnelRequestsFailing, eval_time: 7m}
      - alertname: RunnelRequestsFailing
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, api: aws, instance: a}
            exp_annotations: {summary: "a fails 25% of its aws calls with server errors."}
      - {alertname: RunnelRequestsFailing, eval_time: 18m}
