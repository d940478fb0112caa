# Added to the values in the guide.
resources:
  default:
    requests: { cpu: 50m } # two versions of every pod must fit on a node with two cores
consumers:
  autoscaling: { enabled: true, minReplicas: 2, maxReplicas: 2 } # more would need over 200 connections
networkPolicy:
  enabled: true
  consoleFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: infrastructure } }
      podSelector: { matchLabels: { app: connect } }
