package dryrun_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRun_ChecksAbort(t *testing.T) {
	t.Parallel()
	const aborting = payFile + `abort: { method: POST, url: "/charges/{{ response.id }}/cancel" }`
	const expected = `calls: [ ` + open + `{ call: abort, request: { method: POST, url: /charges/ch_1/cancel } } ]`
	require.Empty(t, failures(t, aborting, expected))
	require.Contains(t, failures(t, payFile+`abort: { method: POST, url: /cancel }`, expected), "/cancel")
	require.Contains(t, failures(t, payFile, expected), "the file has no abort")
	require.Contains(t, failures(t, aborting, `calls: [ { call: abort, request: { method: POST } } ]`), "an earlier response that is pending")

	const misspelled = payFile + `abort: { method: POST, url: "/charges/{{ response.idd }}/cancel" }`
	require.Contains(t, failures(t, misspelled, `calls: [ `+open+` ]`), "its abort fails to render")
}
