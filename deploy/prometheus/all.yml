# Replaces prometheus.yml in a stack that runs Ebb as one process, with deploy/compose/all.yml.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: ebb
    static_configs:
      - targets: ["all:8081"]
        labels: { service: monitor } # the alerts look for the process that runs the monitor
  # Your own services.
  - job_name: services
    file_sd_configs:
      - files: ["targets/*.yml"]
