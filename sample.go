// Package ebb holds the files of the sample project. The Go APIs are in packages consumers and
// producer/outbox.
package ebb

import "embed"

// SampleFiles holds the sample's source and destination files under their paths in the repository,
// so that `ebb up` runs the sample from any directory. They are listed explicitly because those
// directories may also contain user files.
//
//go:embed sources/orders.yaml
//go:embed consumers/billing.yaml consumers/fraudCheck.yaml consumers/inventory.yaml
//go:embed consumers/notifications.yaml consumers/shipping.yaml
var SampleFiles embed.FS
