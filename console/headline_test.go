package console_test

import (
	"html"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

func TestHeadlines_IncludeAPIError(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	_, err := b.pool.Exec(t.Context(), `UPDATE ebb.calls SET status = 409, response_body = '{"error":{"code":"balance_insufficient"}}'`)
	require.NoError(t, err)
	for _, path := range []string{"/", "/aggregates/booking/parked", "/aggregates/booking/rejected"} {
		require.Contains(t, b.get(path).text, ">409 balance_insufficient</code>", path)
	}
	require.NotContains(t, b.get("/aggregates/booking/done").text, "api-error")
}

func TestAPIError_ReadsCommonFormats(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`{"error":"closed"}`:                       "422 closed",
		`{"errors":[{"code":"a"},{"code":"b"}]}`:   "422 a",
		`{"code":21211,"message":"invalid phone"}`: "422 invalid phone",
		`{"code":"***","title":"Out of credit"}`:   "422 Out of credit",
		`{"errors":[]}`:                            "",
		`<html>`:                                   "",
	} {
		details := &sagastore.StepDetails{Attempts: []sagastore.AttemptView{{Status: 503}, {Status: 422, Response: body}}}
		require.Equal(t, want, inspect.APIError(sagastore.StepView{StepDetails: details}), body)
	}
}

func TestAggregatePage_ShowsMaskedEvent(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const event = `{"kind":"card","currency":"EUR","pan":"4","pin":"1","payer":"x","n":9007199254740993}`
	b.charge(b.registerFile(payFile), event, 200, `{"id":"c","token":"t"}`)
	require.Contains(t, html.UnescapeString(b.get("/aggregates/order/1").text), `"n": 9007199254740993`)
	b.registerFile(payFile + payRedact)
	require.Contains(t, html.UnescapeString(b.get("/aggregates/order/1").text), `"n": "***"`)
}
