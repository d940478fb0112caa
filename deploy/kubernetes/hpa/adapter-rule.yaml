# A prometheus-adapter rule (`rules.external` in its Helm chart) for the total backlog across
# destinations. It requires the `namespace` label that Prometheus pod discovery adds.
externalRules:
  - seriesQuery: 'ebb_steps{namespace!=""}'
    resources:
      overrides:
        namespace: { resource: namespace }
    name: { as: ebb_steps }
    metricsQuery: sum(max by (destination, state) (<<.Series>>{<<.LabelMatchers>>}))
