- targets: ["producer:8081"]
  labels: { service: producer }
