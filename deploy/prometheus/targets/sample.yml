- targets: ["producer:8081"]
  labels: { service: producer }
- targets: ["inventory:8081"]
  labels: { service: inventory }
