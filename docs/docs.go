// Package docs embeds Ebb's documentation, so that the console can serve the pages of its own release.
//
// This package is not a supported API, and can change in any release.
package docs

import "embed"

// Pages holds the Markdown pages under their paths in this directory, such as "guides/troubleshoot.md".
//
//go:embed *.md */*.md reference
var Pages embed.FS
