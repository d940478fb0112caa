package endpoint

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestSuppliedResponse_IsJudgedByTheRulesWhoseFieldsItHas(t *testing.T) {
	t.Parallel()
	spec, err := config.Parse("pay.yaml", []byte(`destination: pay
on: placed
base_url: https://pay.example
request: { url: /payments }
result:
  - rejected: status == 402 && response.error == "card_declined"
  - succeeded: status == 201 && response.status == "authorized"
undo: none
`))
	require.NoError(t, err)
	contradicts := func(stored saga.ResponseKind, body string) bool {
		claimed := sagastore.Claimed{Dir: saga.Do, Stored: saga.StoredResponse{Kind: stored}}
		return newTarget(spec, spec, claimed, render.Request{}).contradictsSuccess(render.NewResponse(http.StatusOK, nil, []byte(body)))
	}
	failed := render.NewResponse(http.StatusInternalServerError, nil, []byte(`{"id":"1"}`))
	assert.True(t, newTarget(spec, spec, sagastore.Claimed{Dir: saga.Do}, render.Request{}).contradictsSuccess(failed))
	for body, want := range map[string]bool{
		`{"id":"1","status":"authorized"}`:              false,
		`{"id":"1","status":"authorized","error":null}`: false,
		`{"id":"1"}`:                         false,
		`{"id":"1","status":"declined"}`:     true,
		`{"id":"1","error":"card_declined"}`: true,
	} {
		assert.Equal(t, want, contradicts(0, body), body)
	}
	assert.False(t, contradicts(saga.Provisional, `{"id":"1","status":"finished"}`), "the API's own response matched no rule either")
	assert.True(t, contradicts(saga.Provisional, `{"id":"1","error":"card_declined"}`))
}
