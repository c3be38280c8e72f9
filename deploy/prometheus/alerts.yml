# Alert rules for Perdure. Each cluster must be scraped under a `job` of its own, or in a `namespace` of its own.
# The thresholds are starting points; docs/user/monitoring.md explains the metrics.
groups:
  - name: perdure-availability
    rules:
      - alert: PerdureNodeDown
        expr: up == 0 and on (namespace, job, instance) last_over_time(perdure_live[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
      - alert: PerdureNodeMissing
        expr: max by (namespace, job) (perdure_cluster_nodes{health=~"dead|unknown"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes do not answer their peers. Run `perdure cluster status`."
      - alert: PerdureTargetsGone
        expr: count by (namespace, job) (last_over_time(perdure_live[1h])) unless on (namespace, job) up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no node of this cluster any more. The alert ends after an hour.
      - alert: PerdureNodeStuck
        expr: perdure_live == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} makes no progress. GET /health/live names the shard, disk or partition."
      - alert: PerdureNodeNotReady
        expr: perdure_ready == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been ready for 15 minutes. GET /health/ready gives the reason."
      - alert: PerdureNodeUnhealthy
        expr: max by (namespace, job, node) (perdure_node_unhealthy) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} has been sick or down for 15 minutes. `perdure cluster status` gives the reason."
      - alert: PerdureClockJumped
        expr: increase(perdure_clock_jumps_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped, and timers and expiry have moved with it."
      - alert: PerdureClusterPaused
        expr: max by (namespace, job) (perdure_cluster_paused) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster accepts work but starts none. `perdure cluster resume` ends the pause.
      - alert: PerdurePartitionsWithoutLeader
        expr: max by (namespace, job) (perdure_cluster_partitions) - sum by (namespace, job) (perdure_partitions{mode="leader"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader. Run `perdure cluster status`."
      - alert: PerdureMetadataWithoutLeader
        expr: max by (namespace, job) (perdure_metadata_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The metadata group has no leader, so no partition can fail over.
      - alert: PerdureLeadersFlapping
        expr: sum by (namespace, job) (increase(perdure_partition_elections_total[15m])) > 5 * max by (namespace, job) (perdure_cluster_partitions)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Partitions keep changing their leader. Check the network, the disks and the CPU of the nodes.
      - alert: PerdureFollowerLagging
        expr: max by (namespace, job, partition) (perdure_partition_applied) - min by (namespace, job, partition) (perdure_partition_applied) > 500000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A replica of partition {{ $labels.partition }} is {{ $value | humanize }} records behind its leader."

  - name: perdure-storage
    rules:
      - alert: PerdureReplicaBroken
        expr: perdure_partitions{mode="broken"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has replicas that cannot apply their log. Look for processor.broken in its log."
      - alert: PerdureCorruptionNotRepaired
        expr: perdure_scrub_corruptions_total > perdure_scrub_repairs_total
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt data that the scrubber has not repaired."
      - alert: PerdureCommitsSlow
        expr: histogram_quantile(0.99, sum by (namespace, job, instance, le) (rate(perdure_log_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 99th percentile of commits on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
      - alert: PerdureSnapshotsStale
        expr: perdure_partition_snapshot_age_seconds > 3600 and perdure_partition_records_since_snapshot > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Partition {{ $labels.partition }} on {{ $labels.instance }} takes no snapshots, so its log is not trimmed."
      - alert: PerdureLogGrowing
        expr: perdure_log_live_bytes > 10 * 1024 * 1024 * 1024 and deriv(perdure_log_live_bytes[30m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value | humanize1024 }}B of untrimmed log. Check replicas and backups."
      - alert: PerdureDiskLow
        expr: perdure_disk_level >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is low on disk space. Enlarge the disk, or delete data."
      - alert: PerdureDiskFull
        expr: perdure_disk_level >= 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and it takes no new work."
      - alert: PerdureDataLost
        expr: max by (namespace, job) (perdure_data_loss_reports) > 0
        labels: {severity: critical}
        annotations:
          summary: Acknowledged data was lost. Run `perdure cluster status`.
      - alert: PerdureBackupDamaged
        expr: sum by (namespace, job) (increase(perdure_backup_damaged_objects_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The bucket has lost or damaged objects. Run `perdure backup status` and `perdure backup verify`.
      - alert: PerdureBackupLagging
        expr: max by (namespace, job) (perdure_backup_lag_seconds) > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The newest restore point lacks {{ $value | humanizeDuration }} of work. Run `perdure backup status`."

  - name: perdure-invocations
    rules:
      - alert: PerdureIngressErrors
        expr: >-
          sum by (namespace, job) (rate(perdure_ingress_answers_5xx_total[5m]) + rate(perdure_ingress_requests_shed_total[5m]))
          > 0.05 * sum by (namespace, job) (rate(perdure_ingress_answer_seconds_count[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of ingress requests fail with a 5xx status or are shed.
      - alert: PerdureHandlerFailing
        expr: >-
          sum by (namespace, job, service, handler) (rate(perdure_invocation_attempt_failures_total[5m]))
          > sum by (namespace, job, service, handler) (rate(perdure_invocations_completed_total{outcome="success"}[5m]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Attempts at {{ $labels.service }}/{{ $labels.handler }} fail more often than they succeed."
      - alert: PerdureInvocationsPaused
        expr: sum by (namespace, job, service, handler) (increase(perdure_invocations_paused_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Invocations of {{ $labels.service }}/{{ $labels.handler }} have paused in the last hour, and keep their objects locked. Run `perdure invocations list --status paused`."
      - alert: PerdureInvocationsQueued
        expr: perdure_invocations{state="queued"} > 1000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} invocations on {{ $labels.instance }} wait for a free slot."
      - alert: PerdureSpansDropped
        expr: sum by (namespace, job, reason) (rate(perdure_trace_spans_dropped_total[5m])) > 0
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "Spans are being dropped ({{ $labels.reason }}). Check the collector, or sample fewer traces."

  - name: perdure-credentials
    rules:
      - alert: PerdureCertificateExpiring
        expr: perdure_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} of the {{ $labels.port }} port of {{ $labels.instance }} expires within 14 days. Replace its file."
      - alert: PerdureCredentialReloadFailed
        expr: perdure_credential_reload_failed > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load its new {{ $labels.what }}. Search its log for access.reload.failed."
      - alert: PerdureIssuerUnreachable
        expr: perdure_oidc_fetch_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the issuer's keys, so it refuses tokens that have a new key."
      - alert: PerdureAuditLinesDropped
        expr: increase(perdure_audit_lines_dropped_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has dropped lines of the audit log. Check what reads its standard error."
