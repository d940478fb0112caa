package apierror_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/apierror"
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
		`{"status":"failed","failure_reason":"insufficient_funds"}`:                "insufficient_funds",
		`{"message":"card *** was declined"}`:                                      unnamed,
		`{"message":"kim@example.com is blocked"}`:                                 unnamed,
		`{"error":"019347a0-6c5e-7c3a-9d55-0f2f4bd1a001","detail":"a: b: failed"}`: unnamed,

		`<?xml version="1.0"?><Error><Code>InvalidHSCode</Code><Message>Bad code</Message></Error>`: "InvalidHSCode",
		`<Reply><Errors><Error><ErrorCode>A</ErrorCode></Error><Error>B</Error></Errors></Reply>`:   "A",
		`<Error><Code>422</Code><Message>Too heavy</Message></Error>`:                               "Too heavy",
		`<html><head><title>Sign in</title></head><body><code>x</code></body></html>`:               unnamed,

		`{"errors":[]}`: unnamed,
		`"Kim"`:         unnamed,
		`<html>`:        unnamed,
		``:              unnamed,
	} {
		require.Equal(t, want, apierror.InResponse(422, []byte(body)), body)
	}
}

func TestInResponse_NeverQuotesTheOrder(t *testing.T) {
	t.Parallel()
	const unnamed = "Bad Request"
	event := []byte(`{"to":{"names":["Zelda Quirke","山田太郎"],"country":"NO"},"login":"zq-home","method":"card",
		"note":"leave it if not home","number":70412}`)
	form := []byte("city=Little+Whinging")
	for body, want := range map[string]string{
		`{"message":"Consignee Zelda Quirke not found"}`:    unnamed,
		`{"message":"consignee zelda quirke not found"}`:    unnamed,
		`{"message":"QUIRKE, Z. is not known"}`:             unnamed,
		`{"message":"荷受人山田太郎が見つかりません"}`:                     unnamed,
		`{"message":"No depot in Whinging"}`:                unnamed,
		`{"code":70412}`:                                    unnamed,
		`<Error><Message>Zelda has moved</Message></Error>`: unnamed,
		`{"error":"zq-home","message":"Account closed"}`:    "Account closed",
		`{"code":"card_declined"}`:                          "card_declined",
		`{"message":"No such country"}`:                     "No such country",
		`{"message":"Consignee not found"}`:                 "Consignee not found",
	} {
		require.Equal(t, want, apierror.InResponse(400, []byte(body), event, form), body)
	}
}

func TestInMessage(t *testing.T) {
	t.Parallel()
	const reason = "merchant balance too low"
	for text, want := range map[string]string{
		"rejected: charge order 7: card declined":        "card declined",
		"charge order 7: StatusCode: 503, RequestID: 81": "status 503",
		"could not create a charge: HTTP 503":            "status 503",
		"order 503 has the status 5030":                  "order … has the status …",
		"rejected: order 7 was declined":                 "order … was declined",
		"refund order 7: E12":                            "",
		"":                                               "",

		"insufficient funds: code 51":                                "insufficient funds",
		"could not refund charge ch_1: insufficient funds (code 51)": "insufficient funds",

		"refund ch_1: 409 " + reason:                       reason,
		reason + ": need 12.50, have 3.10":                 reason,
		reason + " (request req_81)":                       reason,
		reason + ` for "shop one", by 9.40.`:               reason + " for … by …",
		reason + "\ntop up at https://psp.example":         reason,
		"refund failed:\n\t" + reason + "\n":               reason,
		"POST /refunds: status 409: " + reason + " (r1)":   reason,
		"POST /refunds: status 409: " + reason + " for r1": "status 409 " + reason + " for …",
		reason + strings.Repeat(" and so on", 100):         reason + strings.Repeat(" and so on", 5) + " and …",

		`refund ch_1: 409 {"error":{"code":"no_funds","message":"Top up"}}`: "no_funds",
		"refund: {\n  \"error\": \"" + reason + "\"\n} (attempt 2)":         reason,
		`{"status":503,"request_id":"req_81"}`:                              "status 503",
		reason + `: {"need":12.50}`:                                         reason,
	} {
		require.Equal(t, want, apierror.InMessage(text), text)
	}
}

func TestInMessage_NeverQuotesTheOrder(t *testing.T) {
	t.Parallel()
	input := []byte(`{"names":["Zelda Li","山田太郎"],"street":"Baker Street 12","currency":"EUR"}`)
	for text, want := range map[string]string{
		"rejected: Zelda is unknown":           "",
		"no account for zelda li at this bank": "no account for … at this bank",
		"no depot near baker street 12":        "no depot near …",
		"balance too low to refund 12.50 EUR":  "balance too low to refund …",
		"no account for kim@example.com":       "no account for …",
		"the carrier says 荷受人山田太郎が見つかりません":     "",
		`409 {"message":"Zelda has moved"}`:    "",
	} {
		require.Equal(t, want, apierror.InMessage(text, input), text)
	}
}
