package render_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
)

const labelResponse = `{"label":42,"labelId":7,"tracking":"1Z999","carrier":"ups","score":10,"fee":490,"rate":"4.90","status":"2xx",
	"created":"2026-01-02T03:04:05Z","ok":true,"note":"leave at door 5","secret":"` + render.Mask + `",
	"parcels":[{"id":"a","size":"small"},{"id":"b"}]}`

func formatIdentifiers(ids []render.Identifier) string {
	var out []string
	for _, id := range ids {
		out = append(out, id.Member+"="+id.Value)
	}
	return strings.Join(out, " ")
}

func TestResponse_Identifiers(t *testing.T) {
	t.Parallel()
	response := render.NewResponse(200, nil, []byte(labelResponse))
	for expression, want := range map[string]struct{ undo, later string }{
		"R.labelId":                            {"labelId=7", "labelId=7"},
		"[R.tracking, R.fee, R.rate]":          {"tracking=1Z999", "tracking=1Z999"},
		"[R.label, R.carrier]":                 {"carrier=ups label=42", ""},
		"[R.status, R.created, R.ok, R.?none]": {},
		"R.secret":                             {},
		"R.parcels.map(p, p.id)":               {"id=a id=b", "id=a id=b"},
		"R":                                    {"id=a id=b labelId=7 tracking=1Z999", "id=a id=b labelId=7 tracking=1Z999"},
	} {
		file, err := config.Parse("print.yaml", []byte(`destination: print
on: Placed
base_url: https://example.com
idempotent: true
when: has(from.labels)
request: { url: /prints, body: { a: "{{ `+strings.ReplaceAll(expression, "R", "from.labels")+` }}" } }
result: &ok [ { succeeded: status == 200 } ]
undo: { method: POST, url: /voids, body: { a: "{{ `+strings.ReplaceAll(expression, "R", "response")+` }}" }, result: *ok }
`))
		require.NoError(t, err)
		require.Equal(t, want.undo, formatIdentifiers(response.UndoIdentifiers(file.Undo(0))), expression)
		require.Equal(t, want.later, formatIdentifiers(response.Identifiers(file.ReadFrom("labels"))), expression)
	}
}

func TestResponse_IdentifiersIncludeNumberInURL(t *testing.T) {
	t.Parallel()
	file, err := config.Parse("print.yaml", []byte(`destination: print
on: Placed
base_url: https://example.com
idempotent: true
request: { url: "/{{ from.labels.carrier }}/labels/{{ from.labels.label }}", body: { score: "{{ from.labels.score }}" } }
result: [ { succeeded: status == 200 } ]
undo: none
`))
	require.NoError(t, err)
	response := render.NewResponse(200, nil, []byte(labelResponse))
	require.Equal(t, "label=42", formatIdentifiers(response.Identifiers(file.ReadFrom("labels"))))
}

func TestResponse_BodyIdentifiers(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"LBL-1\n": "=LBL-1", `"LBL-1"`: "=LBL-1", "42": "=42", `{"ChargeID":"x","Cents":129900}`: "ChargeID=x",
		"OK": "", "": "", "null": "", `{"ok":true}`: "",
	} {
		require.Equal(t, want, formatIdentifiers(render.NewResponse(200, nil, []byte(body)).BodyIdentifiers()), body)
	}
}

func TestResponse_HasBlankID(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]bool{
		`{"id":""}`:                           true,
		`{"id":null,"status":"paid"}`:         true,
		`{"charge":{"chargeId":""}}`:          true,
		`{"id":12,"customerId":null}`:         false,
		`{"status":"paid","note":""}`:         false,
		`{"id":"","object":"payment_intent"}`: true,
		`{"id":"","created":1736000000}`:      true,
		`{"data":[{"id":""}]}`:                true,
		`done`:                                false,
	} {
		require.Equal(t, want, render.NewResponse(200, nil, []byte(body)).HasBlankID(), body)
	}
}
