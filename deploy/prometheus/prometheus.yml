global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  # Every service exposes /metrics. Its replicas share one DNS name.
  - job_name: ebb
    dns_sd_configs:
      - names: [relay, console, consumers, compensator, monitor]
        type: A
        port: 8081
        refresh_interval: 10s
    relabel_configs:
      - source_labels: [__meta_dns_name]
        target_label: service
  # Your own services.
  - job_name: services
    file_sd_configs:
      - files: ["targets/*.yml"]
