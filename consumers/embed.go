package consumers

import "embed"

// Files are the shipped destination files, for a binary that runs without its source tree. They are named one by one, since this folder may
// have files of users as well.
//
//go:embed billing.yaml fraudCheck.yaml inventory.yaml notifications.yaml shipping.yaml
var Files embed.FS
