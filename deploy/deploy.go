// Package deploy holds the deployment files that `ebb init --separate` and `--chart` copy to a project. The
// repository's own stack uses the same files, and adds the sample to them.
//
// This package is not a supported API, and can change in any release.
package deploy

import "embed"

const (
	// Dir is the directory of [Files], in this repository and in a project.
	Dir = "deploy"
	// ComposeFile is the path of the separate services' definition, relative to a project.
	ComposeFile = Dir + "/compose/ebb.yml"
	// Script is the path of the script that deploys a project's Compose stack.
	Script = Dir + "/compose/deploy"
	// StackLabel marks the containers of a project's Compose stack.
	StackLabel = "dev.ebb.stack"
	// ChartDir is the chart's directory within [Chart]. A project has the chart at its root instead,
	// because a chart can read only the files below its own directory.
	ChartDir = "chart"
)

// Files holds the Compose stack and its monitoring, without the sample.
//
//go:embed compose/ebb.yml compose/handler.yml compose/callers.env compose/deploy compose/recover
//go:embed compose/all.yml compose/relay.yml compose/users.yml
//go:embed postgres/init.sh postgres/roles.psql prometheus/*.yml grafana
var Files embed.FS

// Chart holds the Helm chart, in [ChartDir]. It omits the link alerts.yml, whose target is in [Files].
//
//go:embed chart/.helmignore chart/Chart.yaml chart/values.yaml chart/values.schema.json all:chart/templates
var Chart embed.FS
