# Alert rules for Prometheus. critical: somebody should get up; warning: somebody should look today.
groups:
  - name: braid
    rules:
      - alert: BraidDown
        expr: up{job="braid"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: BraidDiskFails
        expr: increase(braid_journal_failures_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} refuses to {{ $labels.operation }}."
      - alert: BraidDiskNearlyFull
        expr: braid_disk_free_bytes > 0 and braid_disk_free_bytes / (braid_disk_free_bytes + braid_journal_bytes) < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left. When that is gone publishers wait."
      - alert: BraidDiskFillsUp
        expr: braid_disk_free_bytes > 0 and predict_linear(braid_disk_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At this pace the disk of {{ $labels.instance }} is full in six hours. Shorten a retention, or add room."
      - alert: BraidObjectStoreFails
        expr: braid_tier_failing_seconds > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The object store {{ $labels.store }} fails. Records stay on the disks meanwhile; `braid health` says for how long there is room."
      - alert: BraidDiskSlow
        expr: histogram_quantile(0.99, rate(braid_disk_operation_seconds_bucket{operation="sync"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }}, and acknowledgements with them."
      - alert: BraidMemoryNearlyTaken
        expr: braid_memory_used_bytes / braid_memory_budget_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds {{ $value | humanizePercentage }} of its memory budget. Beyond it clients are slowed down."
      - alert: BraidLoopSaturated
        expr: rate(braid_loop_busy_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Event loop {{ $labels.loop }} of {{ $labels.instance }} hardly sleeps."
      - alert: BraidUnderReplicated
        expr: braid_shards_under_replicated > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards have fewer than three replicas in sync. See `braid cluster status`."
      - alert: BraidNoLeader
        expr: sum by (job) (braid_shards_led) == 0 and sum by (job) (braid_shards_followed) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node leads the shards, so nothing is acknowledged. See `braid cluster status`."
      - alert: BraidDropsMessages
        expr: rate(braid_messages_dropped_total{reason="queue_full"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops messages for subscribers that do not keep up."
      - alert: BraidGroupBehind
        expr: max by (group, topic) (braid_group_lag_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}."
      - alert: BraidLoginsRefused
        expr: rate(braid_logins_total{outcome!="accepted"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Log-ins on {{ $labels.instance }} keep failing. The topic __audit says whose."
      - alert: BraidCertificateRunsOut
        expr: (braid_tls_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} runs out in {{ $value | humanizeDuration }}."
