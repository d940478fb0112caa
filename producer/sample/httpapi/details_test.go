package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/httpapi"
)

func TestCreate_LinesAndMetadata(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const details = `"lines":[{"sku":"a-1","name":"Tea","quantity":2,"price":%s}],"metadata":{"phone":"+15005550006"}`
	for _, tt := range []struct{ currency, sent, want string }{
		{"EUR", `900719925474099.3`, "900719925474099.30"}, {"JPY", `0`, "0"}, {"KWD", `"1.25"`, "1.250"},
	} {
		body := fmt.Sprintf(`{"customerId":"c","totalAmount":1,"currency":%q,"shippingType":"domestic",`+details+`}`, tt.currency, tt.sent)
		created := b.call("POST", "/api/orders", body, "Idempotency-Key", tt.currency)
		require.Equal(t, http.StatusCreated, created.status, created.text)
		require.Contains(t, created.text, fmt.Sprintf(details, tt.want))
		require.Contains(t, b.call("GET", fmt.Sprint("/api/orders/", created.decode(t)["id"]), "").text, fmt.Sprintf(details, tt.want))

		for _, value := range []string{"Tea", "+15005550006"} {
			changed := strings.Replace(body, value, "other", 1)
			b.call("POST", "/api/orders", changed, "Idempotency-Key", tt.currency).problem(t, http.StatusUnprocessableEntity)
		}
	}
}

func TestCreate_RejectsInvalidLinesAndMetadata(t *testing.T) {
	t.Parallel()
	api := httpapi.New(httpapi.Config{Store: &recordingStore{}})
	const line = `{"sku":"a","name":"b","quantity":1,"price":1}`
	second := func(old, replacement string) string {
		return `"lines":[` + line + "," + strings.Replace(line, old, replacement, 1) + "]"
	}
	manyKeys := `"k":"v"`
	for i := range 20 {
		manyKeys += fmt.Sprintf(`,"k%d":"v"`, i)
	}
	for _, tt := range []struct{ member, field, detail string }{
		{`"lines":null`, "lines", "must be an array, not null"},
		{`"lines":[` + strings.Repeat(line+",", 100) + line + `]`, "lines", "has 101 items"},
		{`"lines":[null,` + line + `]`, "lines[0]", "must be an object"},
		{second(`"a"`, `""`), "lines[1].sku", "empty"},
		{second(`"b"`, `"`+strings.Repeat("x", 256)+`"`), "lines[1].name", "the limit is 255"},
		{second(`"quantity":1`, `"quantity":1.5`), "lines[1].quantity", "integer"},
		{second(`"quantity":1`, `"quantity":1000001`), "lines[1].quantity", "integer"},
		{second(`"quantity":1,`, ``), "lines[1].quantity", "integer"},
		{second(`"price":1`, `"price":1.001`), "lines[1].price", "3 decimal places"},
		{second(`"price":1`, `"price":-1`), "lines[1].price", "negative"},
		{second(`"price":1`, `"price":1,"price":2`), "lines[1].price", "more than once"},
		{second(`"price":1`, `"price":1,"tax":2`), "lines[1].tax", "not a known field"},
		{`"metadata":[]`, "metadata", "must be an object"},
		{`"metadata":{` + manyKeys + `}`, "metadata", "at most 20"},
		{`"metadata":{"":"v"}`, "metadata", "a key must not be empty"},
		{`"metadata":{"k":1}`, "metadata.k", "must be a string"},
		{`"metadata":{"k":"\u0000"}`, "metadata.k", "printable"},
	} {
		got := call(t, api, "POST", "/api/orders", strings.Replace(validOrder, "{", "{"+tt.member+",", 1)).problem(t, http.StatusBadRequest)
		require.Len(t, got, 1, "%v", got)
		require.Contains(t, got[tt.field], tt.detail, "%v", got)
	}
}
