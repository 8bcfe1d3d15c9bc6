# What the dashboards and the alerts expect. Where clients must authenticate, give each job a user with the role monitoring:
#   basic_auth: {username: prometheus, password_file: /etc/prometheus/braid-password}
global:
  scrape_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: braid
    static_configs: &nodes
      - targets: ["127.0.0.1:8080"]
  # Two series for each partition that a group reads. Of a cluster only the leader of shard 0 has them: the others answer
  # 503, and are shown as down in this job.
  - job_name: braid-groups
    metrics_path: /metrics/detail
    params: {group: ["*"]}
    static_configs: *nodes
  # The dashboards of topics and queues need these two jobs, which the same node answers. They have three series for each
  # partition and five for each queue, so leave them out if there are very many.
  - job_name: braid-queues
    metrics_path: /metrics/detail
    params: {queue: ["*"]}
    static_configs: *nodes
  - job_name: braid-topics
    metrics_path: /metrics/detail
    params: {topic: ["*"]}
    static_configs: *nodes
