// Package ebb holds the files of the sample project. The Go APIs are in packages consumers and
// producer/outbox.
package ebb

import (
	"embed"
	"io/fs"
)

// The build uses copies, because users delete the sample's files from sources and consumers.
//
//go:embed producer/project
var sampleProject embed.FS

// SampleFiles holds the sample's source and destination files, such as sources/orders.yaml, so that
// `ebb up` runs the sample from any directory.
var SampleFiles, _ = fs.Sub(sampleProject, "producer/project") // fails only for an invalid path
