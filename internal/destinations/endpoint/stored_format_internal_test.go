package endpoint

import (
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

var payOwner = Owner{Saga: saga.ID(uuid.MustParse("01a2d546-7062-77b2-99af-fccb0ae93b38")), Destination: "pay"}

var allOwnHeaders = []render.Header{
	{Name: "Content-Type", Value: "application/json"},
	{Name: "X-Event-Id", Value: "01a2d546-7062-77b2-99af-fccb0ae93b38"},
	{Name: "X-Event-Type", Value: "OrderPlaced"},
	{Name: "X-Aggregate-Id", Value: "42"},
	{Name: "X-Destination", Value: "pay"},
	{Name: "X-Created-At", Value: "2027-01-02T07:21:33.026Z"},
	{Name: "X-Undo-Aggregate-Id", Value: "42"},
	{Name: "X-Undo-Event-Type", Value: "OrderPlaced"},
	{Name: "X-Undo-Destination", Value: "pay"},
}

// Databases and Kafka hold requests like these. Never change a case, or their retries would send other bytes (G4).
func TestStoredFormat_IsFrozen(t *testing.T) {
	t.Parallel()
	for set, headers := range map[string][]render.Header{
		"1": allOwnHeaders[1:6],
		"2": allOwnHeaders[:6],
		"3": allOwnHeaders[1:],
		"4": allOwnHeaders,
	} {
		text := `["POST","${env:PAY_URL}","/charges",[` + set + `,"OrderPlaced","42",1798874493026000],{},{"amount": 9.90}]`
		want := render.Request{Method: "POST", Base: "${env:PAY_URL}", URL: "/charges", Header: headers, Body: []byte(`{"amount": 9.90}`)}
		got, err := unmarshalStored([]byte(text), payOwner)
		require.NoError(t, err)
		require.Equal(t, want, got.Request)
		require.Equal(t, text, string(marshalStored(got, payOwner)))
	}
}

func TestStoredFormat_OptionsAreFrozen(t *testing.T) {
	t.Parallel()
	const text = `["GET","","/",null,{"before":[["A","1"]],"after":[["B","2"]],"encoding":"form","route":3,"encrypted":"sealed"}]`
	headers := []render.Header{{Name: "A", Value: "1"}, {Name: "B", Value: "2"}}
	got, err := unmarshalStored([]byte(text), payOwner)
	require.NoError(t, err)
	require.Equal(t, render.Request{Method: "GET", URL: "/", Header: headers, Encoding: config.EncodingForm, Route: 3}, got.Request)
	require.Equal(t, "sealed", got.Encrypted)
}

// A later release may add, remove, rename or reformat any header.
func TestStoredFormat_KeepsChangedHeaders(t *testing.T) {
	t.Parallel()
	for i, header := range allOwnHeaders {
		for _, replacement := range [][]render.Header{
			{},
			{header, header},
			{{Name: "X-New", Value: "1"}, header},
			{{Name: "X-Renamed", Value: header.Value}},
			{{Name: header.Name, Value: "***"}},
			{{Name: header.Name, Value: "2027-01-02T07:21:33.026000001Z"}},
			{{Name: header.Name, Value: "2027-01-02T08:21:33.026+01:00"}},
		} {
			want := stored{Request: render.Request{Header: slices.Concat(allOwnHeaders[:i], replacement, allOwnHeaders[i+1:])}}
			got, err := unmarshalStored(marshalStored(want, payOwner), payOwner)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	}
}

func TestStoredFormat_RejectsWhatItCannotReproduce(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`["POST","","/",[5,"OrderPlaced","42",1],{}]`: "later release",
		`["POST","","/",null,{"new":1}]`:              "unknown field",
		`["POST","","/"]`:                             "number of elements",
		`["POST","","/",null,{},{},{}]`:               "number of elements",
	} {
		_, err := unmarshalStored([]byte(text), payOwner)
		require.ErrorContains(t, err, want)
	}
}
