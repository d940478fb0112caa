// Package project holds the sample's source and destination files, so that `ebb up` runs the sample
// from any directory.
//
// This package is not a supported API, and can change in any release.
package project

import "embed"

// Files holds the files under their paths in a project, such as sources/orders.yaml. They are copies
// of those at the top of the repository, because Ebb must still build after a user deletes those.
//
//go:embed sources consumers
var Files embed.FS
