package cdc

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistory_Lacks(t *testing.T) {
	on := func(timeline int64) Server { return Server{SystemID: "7", Timeline: timeline, Database: 5} }
	h, err := parseHistory(on(4), "1\t0/A0\tno recovery target specified\n\n# a comment\n3\t1/B0\tno recovery target specified\n")
	require.NoError(t, err)

	require.False(t, h.Lacks(Position{}), "an unknown position")
	require.False(t, h.Lacks(Position{Server: on(4), LSN: 1 << 40}), "the current timeline")
	require.False(t, h.Lacks(Position{Server: on(3), LSN: 1<<32 + 0xB0}), "the end of an ancestor")
	require.True(t, h.Lacks(Position{Server: on(3), LSN: 1<<32 + 0xB1}), "after the end of an ancestor")
	require.True(t, h.Lacks(Position{Server: on(2), LSN: 1}), "an abandoned timeline")
	require.True(t, h.Lacks(Position{Server: Server{SystemID: "8", Timeline: 1, Database: 5}, LSN: 1}), "another server")
}
