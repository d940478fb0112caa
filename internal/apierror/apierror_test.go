package apierror_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/apierror"
)

func TestInResponse(t *testing.T) {
	t.Parallel()
	const unnamed = "Unprocessable Entity"
	for body, want := range map[string]string{
		`{"error":"closed"}`: "closed",
		`{"error":{"code":"card_declined","message":"Declined"}}`:                  "card_declined",
		`{"errors":[{"code":"a"},{"code":"b"}]}`:                                   "a",
		`{"status":422,"errorCode":"167","message":"Reference required"}`:          "167",
		`{"name":"UNPROCESSABLE","details":[{"issue":"INSTRUMENT_DECLINED"}]}`:     "INSTRUMENT_DECLINED",
		`{"code":21211,"message":"Invalid phone number."}`:                         "Invalid phone number",
		`{"code":21211,"message":"The number +15005550001 is invalid"}`:            "21211",
		`{"error":{"code":422,"message":"No order 7","status":"NOT_FOUND"}}`:       "NOT_FOUND",
		`{"code":"***","title":"Out of credit"}`:                                   "Out of credit",
		`{"message":"card *** was declined"}`:                                      unnamed,
		`{"message":"kim@example.com is blocked"}`:                                 unnamed,
		`{"error":"019347a0-6c5e-7c3a-9d55-0f2f4bd1a001","detail":"a: b: failed"}`: unnamed,
		`{"errors":[]}`: unnamed,
		`"Kim"`:         unnamed,
		`<html>`:        unnamed,
		``:              unnamed,
	} {
		require.Equal(t, want, apierror.InResponse(422, []byte(body)), body)
	}
}

func TestInMessage(t *testing.T) {
	t.Parallel()
	require.Equal(t, "card declined", apierror.InMessage("rejected: charge order 7: card declined"))
	require.Empty(t, apierror.InMessage("rejected: order 7 was declined"))
}
