// Package deploy holds the deployment files that `ebb init --separate` and `--chart` copy to a project. The
// repository's own stack uses the same files, and adds the sample to them.
//
// Users override the copies instead of editing them, so that an upgrade can replace them. Remote
// includes would need a published release and a network, and would hide what runs.
//
// A container mounts only its own directories of secrets/, under the same paths in every
// deployment. If it mounted the whole directory and hid parts, every service would receive a new
// secret by default.
//
// The chart is copied to a project's root, because it can read only the files below its own
// directory. Links from a subdirectory would not work, because Flux omits them. Nor could
// Ebb's chart be a dependency of the project's, because a dependency cannot read its parent's
// files. The chart also leaves out some things on purpose:
//
//   - It does not replace a pod when the value of a Secret changes. That needs Helm's lookup, which
//     Argo CD does not support.
//   - A recovery is not a hook. It can ask for a decision, and a flag such as --accept-loss that
//     stayed in Git would also answer the next one.
//   - It does not refuse a release for its number of connections. It cannot see the server's other
//     clients, and nobody would keep a copy of the limit current. Its notes count each rolling
//     Deployment twice, because maxSurge does not count a pod that is stopping.
//   - It has no Strimzi resources. Strimzi would be a second owner of the connectors, and would
//     restart one that a recovery has stopped.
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
