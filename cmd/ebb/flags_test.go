package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/inbox"
)

func TestRecordFlags(t *testing.T) {
	t.Parallel()
	f := recordFlags{HeaderID: "a", HeaderType: "b", HeaderVersion: "c", HeaderTime: "d", HeaderTrace: "e", EventType: "f"}
	require.Equal(t, inbox.Envelope{ID: "a", Type: "b", Version: "c", Time: "d", TraceParent: "e", EventType: "f"}, f.envelope())
}
