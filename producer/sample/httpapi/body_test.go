package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/httpapi"
)

func TestCreate_PreservesExactAmounts(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, tt := range []struct{ sent, currency, want string }{
		{`99.9`, "EUR", "99.90"},
		{`"99.90"`, "EUR", "99.90"},
		{`900719925474099.31`, "EUR", "900719925474099.31"},
		{`1e3`, "JPY", "1000"},
		{`"0.001"`, "KWD", "0.001"},
		{`12.000`, "JPY", "12"},
	} {
		a := b.call("POST", "/api/orders", fmt.Sprintf(`{"customerId":"c","totalAmount":%s,"currency":%q,"shippingType":"international"}`,
			tt.sent, tt.currency))
		require.Equal(t, http.StatusCreated, a.status, a.text)
		require.Contains(t, a.text, `"totalAmount":`+tt.want+`,`)
	}
}

func TestCreate_ReportsAllInvalidFields(t *testing.T) {
	t.Parallel()
	b := setup(t)
	order := func(customer, amount, currency, shipping string) string {
		return fmt.Sprintf(`{"customerId":%s,"totalAmount":%s,"currency":%s,"shippingType":%s}`, customer, amount, currency, shipping)
	}
	tests := []struct {
		name, body string
		fields     map[string]string
	}{
		{
			"empty object", `{}`, map[string]string{
				"customerId": "required", "totalAmount": "required", "currency": "required", "shippingType": "required",
			},
		},
		{"wrong types", order("1", "true", "null", "[]"), map[string]string{
			"customerId": "must be a string, not a number", "totalAmount": "or a numeric string, not a boolean",
			"currency": "must be a string, not null", "shippingType": "must be a string, not an array"}},
		{
			"an object", order("{}", `{"value":1}`, `"EUR"`, `"domestic"`),
			map[string]string{"customerId": "not an object", "totalAmount": "not an object"},
		},
		{"too precise", order(`"c"`, "99.999", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "3 decimal places, the limit is 2"}},
		{"too precise for yen", order(`"c"`, `"0.5"`, `"JPY"`, `"domestic"`), map[string]string{"totalAmount": "the limit is 0"}},
		{
			"too precise for dinar", order(`"c"`, "1.0001", `"KWD"`, `"domestic"`),
			map[string]string{"totalAmount": "4 decimal places, the limit is 3"},
		},
		{"too precise by exponent", order(`"c"`, "1e-3", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "3 decimal places"}},
		{"no digits", order(`"c"`, `""`, `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "not a decimal number"}},
		{"a space", order(`"c"`, `" 1"`, `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "not a decimal number"}},
		{"a comma", order(`"c"`, `"1,50"`, `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "not a decimal number"}},
		{"not a number", order(`"c"`, `"NaN"`, `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "not a decimal number"}},
		{"zero", order(`"c"`, "0.00", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "greater than 0"}},
		{"negative", order(`"c"`, "-1", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "negative"}},
		{"too large", order(`"c"`, "1e15", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "16 integer digits"}},
		{"huge exponent", order(`"c"`, "1e999999", `"EUR"`, `"domestic"`), map[string]string{"totalAmount": "exponent"}},
		{"unknown currency", order(`"c"`, "1", `"ZZZ"`, `"domestic"`), map[string]string{"currency": "ISO 4217"}},
		{"shipping", order(`"c"`, "1", `"EUR"`, `"express"`), map[string]string{"shippingType": "international"}},
		{"empty customer", order(`""`, "1", `"EUR"`, `"domestic"`), map[string]string{"customerId": "empty"}},
		{"long customer", order(`"`+strings.Repeat("x", 256)+`"`, "1", `"EUR"`, `"domestic"`), map[string]string{"customerId": "256 characters"}},
		{"control character", order(`"a\u0000"`, "1", `"EUR"`, `"domestic"`), map[string]string{"customerId": "printable"}},
		{"unpaired surrogate", order(`"a\ud800"`, "1", `"EUR"`, `"domestic"`), map[string]string{"customerId": "unpaired surrogate"}},
		{"unknown field", strings.Replace(validOrder, "{", `{"discount":1,`, 1), map[string]string{"discount": "not a known field"}},
		{
			"wrong case", strings.Replace(validOrder, "customerId", "CustomerID", 1),
			map[string]string{"customerId": "required", "CustomerID": "valid fields are customerId"},
		},
		{
			"misspelled", strings.Replace(validOrder, "totalAmount", "total_amout", 1),
			map[string]string{"totalAmount": "required", "total_amout": "valid fields are customerId"},
		},
		{"multiple errors", `{"customerId":"","totalAmount":0,"currency":"eur","shippingtype":"x","Currency":"EUR"}`, map[string]string{
			"customerId": "empty", "totalAmount": "greater than 0", "currency": "ISO 4217", "shippingType": "required",
			"shippingtype": "not a known field", "Currency": "not a known field"}},
		{"repeated", strings.Replace(validOrder, "{", `{"currency":"JPY",`, 1), map[string]string{"currency": "more than once"}},
	}
	for _, tt := range tests {
		got := b.call("POST", "/api/orders", tt.body).problem(t, http.StatusBadRequest)
		require.Len(t, got, len(tt.fields), "%s: %v", tt.name, got)
		for field, detail := range tt.fields {
			require.Contains(t, got[field], detail, tt.name)
		}
	}
	page := b.call("GET", "/api/orders", "").decode(t)
	require.Empty(t, page["orders"])
}

func TestCreate_RejectsMalformedBodies(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for name, tt := range map[string]struct {
		body   string
		status int
	}{
		"array":         {`[]`, 400},
		"text":          {`"x"`, 400},
		"null":          {`null`, 400},
		"cut":           {`{"customerId":"c"`, 400},
		"broken":        {`{"customerId":}`, 400},
		"two":           {validOrder + validOrder, 400},
		"invalid UTF-8": {"{\"customerId\":\"\xff\"}", 400},
		"too large":     {`{"customerId":"` + strings.Repeat("x", 64<<10) + `"}`, 413},
	} {
		require.Empty(t, b.call("POST", "/api/orders", tt.body).problem(t, tt.status), name)
	}
	for _, contentType := range []string{"", "text/plain", "application/x-www-form-urlencoded", "application/json; charset=latin1", ";"} {
		b.call("POST", "/api/orders", validOrder, "Content-Type", contentType).problem(t, 415)
	}
	b.call("POST", "/api/orders", validOrder, "Content-Encoding", "gzip").problem(t, 415)
	require.Equal(t, 201, b.call("POST", "/api/orders", validOrder, "Content-Type", "Application/JSON; charset=UTF-8").status)
	padded := validOrder + strings.Repeat(" ", 64<<10-len(validOrder))
	require.Equal(t, 201, b.call("POST", "/api/orders", padded).status, "64 KiB is allowed")
	b.call("POST", "/api/orders", padded+" ").problem(t, 413)
}

// Rejecting a body is cheap regardless of its contents.
func TestCreate_RejectsTooManyFields(t *testing.T) {
	t.Parallel()
	api := httpapi.New(httpapi.Config{Store: &recordingStore{}})
	many := func(n int) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, `,"f%d":1`, i)
		}
		return strings.TrimSuffix(validOrder, "}") + text.String() + "}"
	}
	require.Len(t, call(t, api, "POST", "/api/orders", many(16)).problem(t, 400), 16)
	a := call(t, api, "POST", "/api/orders", many(5000))
	require.Empty(t, a.problem(t, 400))
	require.Contains(t, a.decode(t)["detail"], "more than 20 fields")

	long := strings.Repeat("n", 60<<10)
	require.Less(t, len(call(t, api, "POST", "/api/orders", `{"`+long+`":1}`).text), 2_000)
	call(t, api, "POST", "/api/orders", `{"customerId":`+strings.Repeat("[", 60<<10)+`}`).problem(t, 400)
}

func TestProblem_IncludesJSONPointers(t *testing.T) {
	t.Parallel()
	api := httpapi.New(httpapi.Config{Store: &recordingStore{}})
	pointers := func(a response) map[string]any {
		out := map[string]any{}
		for _, e := range a.decode(t)["errors"].([]any) {
			out[e.(map[string]any)["field"].(string)] = e.(map[string]any)["pointer"]
		}
		return out
	}
	got := pointers(call(t, api, "POST", "/api/orders", strings.Replace(validOrder, "{", `{"a/b~c d":1,"":2,`, 1)))
	require.Equal(t, map[string]any{"a/b~c d": "#/a~1b~0c%20d", "": "#/"}, got)
	got = pointers(call(t, api, "POST", "/api/orders",
		strings.Replace(validOrder, "{", `{"lines":[{"sku":"a","name":"b","quantity":1},2],"metadata":{"a.b/c":1},`, 1)))
	require.Equal(t, map[string]any{"lines[0].price": "#/lines/0/price", "lines[1]": "#/lines/1", "metadata.a.b/c": "#/metadata/a.b~1c"}, got)
	long := strings.Repeat("x", 61)
	got = pointers(call(t, api, "POST", "/api/orders", strings.Replace(validOrder, "{", `{"`+long+`":1,`, 1)))
	require.Equal(t, map[string]any{long[:60] + "…": nil}, got, "a truncated name has no pointer")
	require.Equal(t, map[string]any{"limit": nil}, pointers(call(t, api, "GET", "/api/orders?limit=x", "")), "not in the body")
}

// FuzzCreate checks that the API responds to any body with 201 or a 4xx problem and never panics.
func FuzzCreate(f *testing.F) {
	for _, seed := range []string{
		validOrder, `{"customerId":1,"totalAmount":{},"curency":[],"shippingType":null}`, validOrder + "x", `{"a~/b":1}`, `{}`, `[`,
		`{"a":1,"a":2}`, `{"totalAmount":"1e5","currency":"EUR"}`, "\xff", `{"customerId":"\ud800"}`,
	} {
		f.Add([]byte(seed))
	}
	api := httpapi.New(httpapi.Config{Store: &recordingStore{}})
	f.Fuzz(func(t *testing.T, body []byte) {
		r := httptest.NewRequest("POST", "/api/orders", strings.NewReader(string(body)))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		if w.Code == http.StatusCreated {
			return
		}
		require.Contains(t, []int{400, 413, 415}, w.Code)
		var p struct {
			Type, Title, Detail, Instance string
			Errors                        []struct{ Field, Detail string }
		}
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &p))
		require.NotEmpty(t, p.Type)
		require.NotEmpty(t, p.Title)
		require.NotEmpty(t, p.Detail)
		require.NotEmpty(t, p.Instance)
		require.Equal(t, p.Type == "urn:ebb:problem:invalid", len(p.Errors) > 0)
	})
}
