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
          summary: "The disk of {{ $labels.instance }} fails to {{ $labels.operation }}."
      - alert: BraidDiskNearlyFull
        expr: braid_disk_free_bytes > 0 and braid_disk_free_bytes / (braid_disk_free_bytes + braid_journal_bytes) < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space. When it runs out, publishers are blocked."
      - alert: BraidDiskFillsUp
        expr: braid_disk_free_bytes > 0 and predict_linear(braid_disk_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At this rate, the disk of {{ $labels.instance }} is full in six hours. Shorten retention, or add disk space."
      - alert: BraidObjectStoreFails
        expr: braid_tier_failing_seconds > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The object store {{ $labels.store }} is failing. Records stay on disk meanwhile; `braid health` shows how long the free space will last."
      - alert: BraidDiskSlow
        expr: histogram_quantile(0.99, rate(braid_disk_operation_seconds_bucket{operation="sync"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }}, which delays acknowledgements."
      - alert: BraidMemoryNearlyTaken
        expr: braid_memory_used_bytes / braid_memory_budget_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory budget. Above the budget, clients are throttled."
      - alert: BraidLoopSaturated
        expr: rate(braid_loop_busy_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Event loop {{ $labels.loop }} of {{ $labels.instance }} is saturated."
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
          summary: "No shard has a leader, so nothing is acknowledged. See `braid cluster status`."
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
      - alert: BraidConnectorFailing
        expr: max by (connector) (braid_extension_connect_failing) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The connector {{ $labels.connector }} keeps failing. See `braid connect describe`."
      - alert: BraidConnectorDeadLetters
        expr: sum by (connector) (increase(braid_extension_connect_dead_letters_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} has new dead letters. See `braid connect dead-letters`."
      - alert: BraidConnectorNearRetention
        expr: max by (connector) (braid_extension_connect_expiring) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Retention will soon delete {{ $value }} messages that the connector {{ $labels.connector }} has not written."
      - alert: BraidConnectorMissedMessages
        # A source finds a gap when it starts, so the counter can be above 0 at its first scrape.
        expr: >-
          increase(braid_extension_connect_missed_total[15m]) > 0 or increase(braid_extension_connect_gaps_total[15m]) > 0
          or (braid_extension_connect_gaps_total > 0 unless braid_extension_connect_gaps_total offset 15m)
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} may have missed messages. See `braid connect logs`."
      - alert: BraidMirrorFailing
        expr: max by (mirror) (braid_extension_mirrors_failing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The mirror {{ $labels.mirror }} has stopped or is far behind. See `braid mirror describe`."
      - alert: BraidLinkLagging
        expr: max by (link) (braid_extension_links_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The link {{ $labels.link }} is {{ $value | humanizeDuration }} behind. See `braid link describe`."
      - alert: BraidLinkLostRecords
        expr: >-
          increase(braid_extension_links_lost_records_total[15m]) > 0
          or increase(braid_extension_links_rejected_records_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The link {{ $labels.link }} has missed records. See `braid link describe`."
      - alert: BraidSiteLostRecords
        expr: increase(braid_extension_links_site_lost_records_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention has deleted records of the site {{ $labels.site }} before they were sent. See `braid link sites`."
      - alert: BraidRuleFailing
        expr: braid_extension_rules_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} rules keep failing. See `braid doctor`."
      - alert: BraidLoginsRefused
        expr: rate(braid_logins_total{outcome!="accepted"}[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Authentication on {{ $labels.instance }} keeps failing. The topic __audit names the users."
      - alert: BraidCertificateRunsOut
        expr: (braid_tls_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
