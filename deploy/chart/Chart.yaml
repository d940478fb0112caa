# Ebb's Helm chart; see docs/guides/kubernetes.md. `ebb init --chart` copies it to the root of a project, because a chart can
# read only the files below its own directory.
apiVersion: v2
name: ebb
description: Delivers each order to every external system that needs it, and undoes the completed steps if one rejects it.
type: application
version: 0.4.0
appVersion: v0.4.0
kubeVersion: ">=1.30.0-0"
