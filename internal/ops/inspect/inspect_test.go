package inspect

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

func TestBytes_MarshalsLosslessly(t *testing.T) {
	t.Parallel()
	for want, b := range map[string]Bytes{
		`null`:                              nil,
		`{"base64":"","utf8":""}`:           {},
		`{"base64":"eA==","utf8":"x"}`:      Bytes("x"),
		`{"base64":"/wA="}`:                 {0xff, 0},
		`{"base64":"AA==","utf8":"\u0000"}`: {0},
	} {
		got, err := json.Marshal(b)
		require.NoError(t, err)
		require.JSONEq(t, want, string(got))
	}
}

// registered is an in-memory implementation of Versions.
type registered []*sagastore.Version

func (r registered) Versions(context.Context) ([]*sagastore.Version, error) { return r, nil }

func (registered) VersionOf(context.Context, string, int) (*sagastore.Version, error) {
	return nil, sagastore.ErrUnknownVersion
}

func TestHeldAggregate_AdviceIsSafe(t *testing.T) {
	t.Parallel()
	held := HeldAggregate{OrderKnown: true, Events: []HeldEvent{{DeadLetter: 7}, {DeadLetter: 8}}}
	fix := held.Advice()
	require.NoError(t, suggesttest.Check(fix))
	require.False(t, suggesttest.MovesMoney(fix.Command()), fix)
	require.Contains(t, fix.Choice.String(), "ebb dlq dismiss")
}
