package sources

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpec_Facts(t *testing.T) {
	const file = `{aggregate: booking, topic: bookings, created_by: placed, amount: $.n, currency: $.c, customer: $.guest.id,
search: [$.ref, $.alt], amount_unit: `
	for _, tc := range []struct {
		unit, body string
		want       Facts
	}{
		{"major", `{"n":12.5,"c":"eur","guest":{"id":7},"ref":"R","alt":"R"}`, Facts{"12.50", "EUR", "7", []string{"R"}}},
		{"major", `{"n":"90071992547409931.01","c":"USD"}`, Facts{Amount: "90071992547409931.01", Currency: "USD"}},
		{"major", `{"n":1.2345e1,"c":"USD"}`, Facts{Amount: "12.345", Currency: "USD"}},
		{"major", `{"n":"010.5000","c":"USD"}`, Facts{Amount: "10.50", Currency: "USD"}},
		{"minor", `{"n":1250,"c":"EUR"}`, Facts{Amount: "12.50", Currency: "EUR"}},
		{"minor", `{"n":"1250","c":"jpy"}`, Facts{Amount: "1250", Currency: "JPY"}},
		{"minor", `{"n":-5,"c":"KWD"}`, Facts{Amount: "-0.005", Currency: "KWD"}},
		{"minor", `{"n":12.5,"c":"EUR"}`, Facts{Currency: "EUR"}},
		{"major", `{"n":"1/3","c":"EUR"}`, Facts{Currency: "EUR"}},
		{"major", `{"n":1e999999999,"c":"EUR"}`, Facts{Currency: "EUR"}},
		{"major", `{"n":1,"c":"euro","ref":"R"}`, Facts{Search: []string{"R"}}},
		{"major", `{"guest":{"id":"a\u0000"},"ref":{},"alt":"` + strings.Repeat("x", maxIDBytes+1) + `"}`, Facts{}},
		{"major", `not JSON`, Facts{}},
	} {
		spec, err := Parse("bookings.yaml", []byte(file+tc.unit+"}"))
		require.NoError(t, err)
		require.Equal(t, tc.want, spec.Facts([]byte(tc.body)), tc.body)
	}
}
