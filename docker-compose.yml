# The whole pipeline: the stack that `ebb init --separate` gives a project, and the sample order service with
# its simulated destinations. Images, ports and passwords are set in .env. For usage, see
# docs/guides/deploy.md.
name: ebb-sample

include:
  - path: [deploy/compose/ebb.yml, deploy/compose/sample.yml]
