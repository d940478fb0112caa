package consumers

import "embed"

// Files holds the bundled destination files, so that the binary can run without its source tree.
// They are listed explicitly because this directory may also contain user files.
//
//go:embed billing.yaml fraudCheck.yaml inventory.yaml notifications.yaml shipping.yaml
var Files embed.FS
