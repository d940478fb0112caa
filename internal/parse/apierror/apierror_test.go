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

func TestOfHandler(t *testing.T) {
	t.Parallel()
	input := []byte(`{"name":"Zelda Li"}`)
	for _, tt := range []struct{ code, message, want string }{
		{"card_declined", "order 7: declined", "card_declined"},
		{"503", "", "503"},
		{"", "bank answered 503 down", "“bank answered 503 down”"},
		{"", "refund failed:\n\tno funds\n", "“refund failed: no funds”"},
		{"", strings.Repeat("é", 500), "“" + strings.Repeat("é", 120) + "…”"},
		{"", " ", ""},
		{"order 7 was declined", "declined", "“declined”"},
		{"“declined”", "", ""},
		{"req-5f3a9c1e77", "", ""},
		{"4242424242424242", "", ""},
		{"Zelda", "", ""},
	} {
		got := apierror.OfHandler(tt.code, tt.message, input)
		require.Equal(t, tt.want, got)
		require.Equal(t, got != "" && got != tt.code, apierror.IsQuote(got), got)
	}
}
