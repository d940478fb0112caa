package main

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormatVersion(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ release, module, modified, want string }{
		{"v0.2.0", "(devel)", "", "v0.2.0"},
		{"v0.2.0", "v0.1.0+dirty", "true", "v0.2.0 (commit 0123456789ab, modified)"},
		{"", "v0.1.0", "", "v0.1.0"},
		{"", "v0.1.0+dirty", "true", "v0.1.0 (commit 0123456789ab, modified)"},
		{"", "(devel)", "false", "development build (commit 0123456789ab)"},
		{"", "(devel)", "", "development build (commit unknown)"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: tc.module}}
		if tc.modified != "" {
			info.Settings = []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: tc.modified}}
		}
		require.Equal(t, tc.want, formatVersion(tc.release, info))
	}
}
