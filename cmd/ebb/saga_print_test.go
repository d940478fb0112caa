package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
)

// The reason for a rejection is in the response body, not the status code.
func TestPrintSagas_ShowsResponses(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 1000)
	sagas := []sagastore.SagaView{{Steps: []sagastore.StepView{{Destination: "crm", Direction: "do",
		State: "REJECTED", StepDetails: &sagastore.StepDetails{
			Request: &sagastore.RequestView{Method: "POST", URL: "/vouchers", Headers: map[string]string{"X-Card": "***"}, Body: `{"order":7}`},
			Attempts: []sagastore.AttemptView{
				{Outcome: "UNKNOWN", Status: 500, Response: long}, {Outcome: "REJECTED", Status: 422, Response: "{\"error\":\"no vouchers\x1b[2J\"}"},
				{Outcome: "SUCCEEDED", Status: 200, Response: `{"id":"v-1"}`},
			},
		}}}}}
	var out strings.Builder
	printSagas(&out, sagas)
	require.Contains(t, out.String(), "      request: POST /vouchers {\"order\":7}\n        X-Card: ***\n")
	require.Contains(t, out.String(), `response: {"id":"v-1"}`)
	require.Contains(t, out.String(), "response: "+long+"\n")
}
