# For `promtool test rules`. Every alert fires in the cluster `sick` or in a later test, and none in the cluster `well`.
rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="well",instance="b"}', values: 1x70}
      - {series: 'up{job="sick",instance="b"}', values: 1x5 0x64}
      - {series: 'perdure_live{job="well",instance="b"}', values: 1x70}
      - {series: 'perdure_live{job="sick",instance="b"}', values: 1x5 stale}
      - {series: 'perdure_live{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_live{job="sick",instance="a"}', values: 0x70}
      - {series: 'perdure_ready{job="well",instance="a"}', values: 0x5 1x64}
      - {series: 'perdure_ready{job="sick",instance="a"}', values: 0x70}
      - {series: 'perdure_node_unhealthy{job="well",instance="a",node="N2"}', values: 1x5 0x64}
      - {series: 'perdure_node_unhealthy{job="sick",instance="a",node="N2"}', values: 1x70}
      - {series: 'perdure_cluster_paused{job="well",instance="a"}', values: 1x5 0x64}
      - {series: 'perdure_cluster_paused{job="sick",instance="a"}', values: 1x70}
      - {series: 'perdure_clock_jumps_total{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_clock_jumps_total{job="sick",instance="a"}', values: 0x50 1x19}
      - {series: 'perdure_cluster_partitions{job="well",instance="a"}', values: 4x70}
      - {series: 'perdure_cluster_partitions{job="sick",instance="a"}', values: 4x70}
      - {series: 'perdure_partitions{job="well",instance="a",mode="leader"}', values: 4x70}
      - {series: 'perdure_partitions{job="sick",instance="a",mode="leader"}', values: 3x70}
      - {series: 'perdure_partitions{job="well",instance="a",mode="broken"}', values: 0x70}
      - {series: 'perdure_partitions{job="sick",instance="a",mode="broken"}', values: 1x70}
      - {series: 'perdure_metadata_has_leader{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_metadata_has_leader{job="sick",instance="a"}', values: 0x70}
      - {series: 'perdure_partition_elections_total{job="well",instance="a"}', values: 4x50 8x19}
      - {series: 'perdure_partition_elections_total{job="sick",instance="a"}', values: 0+4x70}
      - {series: 'perdure_partition_applied{job="well",instance="a",partition="0"}', values: 0+100000x70}
      - {series: 'perdure_partition_applied{job="sick",instance="a",partition="0"}', values: 0+100000x70}
      - {series: 'perdure_partition_applied{job="well",instance="c",partition="0"}', values: 0+99990x70}
      - {series: 'perdure_partition_applied{job="sick",instance="c",partition="0"}', values: 0x70}
      - {series: 'perdure_scrub_corruptions_total{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_scrub_corruptions_total{job="sick",instance="a"}', values: 1x70}
      - {series: 'perdure_scrub_repairs_total{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_scrub_repairs_total{job="sick",instance="a"}', values: 0x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="well",instance="a",le="0.25"}', values: 0+100x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="sick",instance="a",le="0.25"}', values: 0+50x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="well",instance="a",le="1"}', values: 0+100x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="sick",instance="a",le="1"}', values: 0+100x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="well",instance="a",le="+Inf"}', values: 0+100x70}
      - {series: 'perdure_log_commit_seconds_bucket{job="sick",instance="a",le="+Inf"}', values: 0+100x70}
      - {series: 'perdure_partition_snapshot_age_seconds{job="well",instance="a",partition="0"}', values: 3600+60x70}
      - {series: 'perdure_partition_snapshot_age_seconds{job="sick",instance="a",partition="0"}', values: 3600+60x70}
      - {series: 'perdure_partition_records_since_snapshot{job="well",instance="a",partition="0"}', values: 0x70}
      - {series: 'perdure_partition_records_since_snapshot{job="sick",instance="a",partition="0"}', values: 9x70}
      - {series: 'perdure_log_live_bytes{job="well",instance="a"}', values: 1000+1000x70}
      - {series: 'perdure_log_live_bytes{job="sick",instance="a"}', values: 20000000000+1000x70}
      - {series: 'perdure_backup_lag_seconds{job="well",instance="a"}', values: 2x70}
      - {series: 'perdure_backup_lag_seconds{job="sick",instance="a"}', values: 0+60x70}
      - {series: 'perdure_ingress_answers_5xx_total{job="well",instance="a"}', values: 0+1x70}
      - {series: 'perdure_ingress_answers_5xx_total{job="sick",instance="a"}', values: 0+10x70}
      - {series: 'perdure_ingress_requests_shed_total{job="well",instance="a"}', values: 0x70}
      - {series: 'perdure_ingress_requests_shed_total{job="sick",instance="a"}', values: 0x70}
      - {series: 'perdure_ingress_answer_seconds_count{job="well",instance="a"}', values: 0+100x70}
      - {series: 'perdure_ingress_answer_seconds_count{job="sick",instance="a"}', values: 0+100x70}
      - {series: 'perdure_invocation_attempt_failures_total{job="well",service="S",handler="h"}', values: 0+1x70}
      - {series: 'perdure_invocation_attempt_failures_total{job="sick",service="S",handler="h"}', values: 0+9x70}
      - {series: 'perdure_invocations_completed_total{job="well",service="S",handler="h",outcome="success"}', values: 0+9x70}
      - {series: 'perdure_invocations_completed_total{job="sick",service="S",handler="h",outcome="success"}', values: 0x70}
      - {series: 'perdure_invocations_paused_total{job="well",service="S",handler="h"}', values: 1x70}
      - {series: 'perdure_invocations_paused_total{job="sick",service="S",handler="h"}', values: 0x50 1x19}
      - {series: 'perdure_invocations{job="well",instance="a",state="queued"}', values: 5x70}
      - {series: 'perdure_invocations{job="sick",instance="a",state="queued"}', values: 5000x70}
      - {series: 'perdure_trace_spans_dropped_total{job="well",reason="queue_full"}', values: 7x70}
      - {series: 'perdure_trace_spans_dropped_total{job="sick",reason="queue_full"}', values: 0+7x70}
      - {series: 'perdure_disk_level{job="well",instance="a"}', values: 0x70}
      - {series: 'perdure_disk_level{job="sick",instance="a"}', values: 2x70}
      - {series: 'perdure_data_loss_reports{job="well",instance="a"}', values: 0x70}
      - {series: 'perdure_data_loss_reports{job="sick",instance="a"}', values: 1x70}
      - {series: 'perdure_backup_damaged_objects_total{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_backup_damaged_objects_total{job="sick",instance="a"}', values: 0x50 1x19}
      - {series: 'perdure_certificate_expiry_timestamp_seconds{job="well",instance="a",port="node",kind="chain"}', values: 2592000x70}
      - {series: 'perdure_certificate_expiry_timestamp_seconds{job="sick",instance="a",port="node",kind="chain"}', values: 864000x70}
      - {series: 'perdure_credential_reload_failed{job="well",instance="a",port="node",what="secret"}', values: 0x63 1 1 0x4}
      - {series: 'perdure_credential_reload_failed{job="sick",instance="a",port="node",what="secret"}', values: 1x70}
      - {series: 'perdure_oidc_fetch_failing{job="well",instance="a"}', values: 0x60 1x9}
      - {series: 'perdure_oidc_fetch_failing{job="sick",instance="a"}', values: 1x70}
      - {series: 'perdure_audit_lines_dropped_total{job="well",instance="a"}', values: 1x70}
      - {series: 'perdure_audit_lines_dropped_total{job="sick",instance="a"}', values: 0x50 1x19}
    promql_expr_test:
      - expr: count by (job) (count by (job, alertname) (ALERTS{alertstate="firing"}))
        eval_time: 65m
        exp_samples:
          - {labels: '{job="sick"}', value: 29}
  - name: releases of one name in several namespaces, and targets that go
    interval: 1m
    input_series:
      - {series: 'perdure_metadata_has_leader{namespace="well",job="db",instance="a"}', values: 1x20}
      - {series: 'perdure_metadata_has_leader{namespace="leaderless",job="db",instance="b"}', values: 0x20}
      - {series: 'perdure_cluster_nodes{namespace="well",job="db",instance="a",health="dead"}', values: 0x20}
      - {series: 'perdure_cluster_nodes{namespace="short",job="db",instance="c",health="dead"}', values: 0x5 1x14}
      - {series: 'up{namespace="well",job="db",instance="a"}', values: 1x20}
      - {series: 'perdure_live{namespace="well",job="db",instance="replaced"}', values: 1x5 stale}
      - {series: 'up{namespace="gone",job="db",instance="d"}', values: 1x5 stale}
      - {series: 'perdure_live{namespace="gone",job="db",instance="d"}', values: 1x5 stale}
    promql_expr_test:
      - expr: count by (namespace, alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{namespace="leaderless",alertname="PerdureMetadataWithoutLeader"}', value: 1}
          - {labels: '{namespace="short",alertname="PerdureNodeMissing"}', value: 1}
          - {labels: '{namespace="gone",alertname="PerdureTargetsGone"}', value: 1}
