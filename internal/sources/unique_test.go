package sources_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

const uniqueSource = `
aggregate: order
topic: orders
unique_by:
  placed: $
  returned: $.returnId
  exchanged: $.exchangeId
  shipped: once
  noted: id
`

func parseUnique(t *testing.T) *sources.Spec {
	t.Helper()
	spec, err := sources.Parse("order.yaml", []byte(uniqueSource))
	require.NoError(t, err)
	return spec
}

func TestUniqueRule_Compares(t *testing.T) {
	t.Parallel()
	spec := parseUnique(t)
	for name, c := range map[string]struct {
		eventType, first, second string
		same                     bool
	}{
		"member order and space": {"placed", `{"a":1,"b":[true]}`, `{ "b": [ true ], "a": 1 }`, true},
		"escapes":                {"placed", `{"a":"é/"}`, `{"a":"\u00e9\/"}`, true},
		"number notation":        {"placed", `[30, 0.5, -0, 1200]`, `[30.00, 5E-1, 0.0, 1.2e+3]`, true},
		"huge exponent":          {"placed", `[1e999999999]`, `[10e999999998]`, true},
		"null member":            {"placed", `{"a":{"b":null}}`, `{"a":{},"c":null}`, true},
		"null item":              {"placed", `[null]`, `[]`, false},
		"item order":             {"placed", `[1,2]`, `[2,1]`, false},
		"sign":                   {"placed", `[1.5]`, `[-1.5]`, false},
		"scale":                  {"placed", `[1.5]`, `[15]`, false},
		"other members":          {"returned", `{"returnId":"r1","at":1}`, `{"returnId":"r1","at":2}`, true},
		"ID as a string":         {"returned", `{"returnId":1700}`, `{"returnId":"1700"}`, true},
		"ID with a leading zero": {"returned", `{"returnId":17}`, `{"returnId":"017"}`, false},
		"IDs beyond float64":     {"returned", `{"returnId":9007199254740993}`, `{"returnId":9007199254740992}`, false},
		"once":                   {"shipped", `{"parcel":1}`, ``, true},
	} {
		first, err := spec.UniqueBy[c.eventType].Value([]byte(c.first))
		require.NoError(t, err, name)
		second, err := spec.UniqueBy[c.eventType].Value([]byte(c.second))
		require.NoError(t, err, name)
		require.NotEmpty(t, first, name)
		require.Equal(t, c.same, first == second, name)
	}
}

// Stores keep hashes of these values, so another format would turn repeats into new events.
func TestUniqueRule_KeepsItsFormat(t *testing.T) {
	t.Parallel()
	spec := parseUnique(t)
	body := []byte(`{"returnId": 7, "exchangeId": 7, "total": 12.50}`)
	for eventType, want := range map[string]string{
		"placed":     `$={"exchangeId":7,"returnId":7,"total":125e-1}`,
		"returned":   `$["returnId"]="7"`,
		"exchanged":  `$["exchangeId"]="7"`,
		"shipped":    "once",
		"noted":      "",
		"undeclared": "",
	} {
		value, err := spec.UniqueBy[eventType].Value(body)
		require.NoError(t, err)
		require.Equal(t, want, value)
	}
}

func TestUniqueRule_Missing(t *testing.T) {
	t.Parallel()
	spec := parseUnique(t)
	for _, body := range []string{`{"card":"4242"}`, `{"returnId":null}`, `{"returnId":""}`, `{"card":"4242"`, ``} {
		_, err := spec.UniqueBy["returned"].Value([]byte(body))
		require.ErrorContains(t, err, "unique_by: the event has no value at $.returnId", body)
		require.NotContains(t, err.Error(), "4242")
	}
}

func TestParse_InvalidUniqueBy(t *testing.T) {
	t.Parallel()
	for section, want := range map[string]string{
		"once":                        "expected a mapping",
		"{ placed: attemptId }":       "unique_by.placed: expected once, id or a path",
		"{ placed: }":                 "unique_by.placed: expected once, id or a path",
		"{ placed: $key }":            "unique_by.placed: expected once, id or a path",
		"{ placed: 'headers:$.id' }":  "unique_by.placed: expected once, id or a path",
		"{ placed: '$.lines[*].id' }": "may select several values",
	} {
		_, err := sources.Parse("order.yaml", []byte("aggregate: order\ntopic: orders\nunique_by: "+section))
		require.ErrorContains(t, err, want, section)
	}
}
