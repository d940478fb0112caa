package endpoint_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
)

func TestAttempt_NamesTheLimitThatAResponseExceeds(t *testing.T) {
	t.Parallel()
	padding := `"padding":"` + strings.Repeat("x", httpcall.MaxBody) + `"`
	costly := strings.Replace(vault, "succeeded: response.ok", "succeeded: response.list.all(a, response.list.all(b, a == b))", 1)
	for name, test := range map[string]struct {
		file   string
		status int
		body   string
		want   saga.ReasonCode
	}{
		"a rule reads beyond it":   {vault, 200, `{` + padding + `,"ok":true,"ref":"r"}`, saga.ReasonResponseTooLarge},
		"the undo reads beyond it": {vault, 200, `{"ok":true,` + padding + `,"ref":"r"}`, saga.ReasonResponseTooLarge},
		"the status says it all":   {vault, 503, `{` + padding + `}`, ""},
		"a rule is too costly":     {costly, 200, `{"list":[1` + strings.Repeat(",1", 3000) + `]}`, saga.ReasonRuleTooCostly},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.respondWith(test.status, test.body)
			e := b.endpoint(versions{text: test.file, latest: test.file})
			got := e.Attempt(t.Context(), attempt(saga.Do, b.prepare(e))).Result
			require.Equal(t, test.want, got.Cause, got.Reason)
			require.True(t, got.InDoubt)
		})
	}
}

func TestLookup_NamesTheSizeLimit(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.respondWith(200, `{"padding":"`+strings.Repeat("x", httpcall.MaxBody)+`"}`)
	got := b.lookUp(byOK)
	require.Equal(t, saga.OutcomeUnknown, got.Outcome)
	require.Equal(t, saga.ReasonResponseTooLarge, got.Code)
	require.Contains(t, got.Reason, "Ebb's limit of 1 MiB")
}
