package sources_test

import (
	"encoding/base64"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
)

const table = "aggregate: booking\noutbox: {table: hotel.outbox}\n"

func TestParse_MapsColumnsToHeaders(t *testing.T) {
	s, err := sources.Parse("b.yaml", []byte(table+`fields:
  id: "headers:$.ID"
  key: $.booking.id
  type: {const: Placed}
  payload: body:$.message
  time: created_at
created_by: Placed
canceled_by: [Canceled, Expired]
search: $.reference
retention: 90d
`))
	require.NoError(t, err)
	require.Equal(t, "outbox.event.booking", s.Topic(names.Default))
	require.Equal(t, []sources.Header{{Column: "headers", Name: "id"}, {Column: "created_at", Name: "eventTime"}}, s.Headers())
	f := s.RecordFields()
	require.Equal(t, []string{"id:$.ID", "", `{const: "Placed"}`, "$.message", "eventTime"},
		[]string{f.ID.String(), f.Key.String(), f.Type.String(), f.Payload.String(), f.Time.String()})
	require.Equal(t, "headers:$.ID", s.Fields.ID.String())
	require.EqualValues(t, []string{"Canceled", "Expired"}, s.CanceledBy)
	require.Len(t, s.Search, 1)
	require.EqualValues(t, 90*24*time.Hour, s.Retention)
	require.True(t, s.OperatorsCancel)
}

func TestParse_RejectsInvalidFiles(t *testing.T) {
	for text, want := range map[string]string{
		"":                                      "b.yaml:1:1: file is empty",
		"aggregate: booking":                    "outbox or topic is required",
		"aggregate: saga\ntopic: t":             "b.yaml:1:1: aggregate is reserved",
		table + "topic: t":                      "b.yaml:3:1: topic cannot be combined",
		table + "cancelled: x":                  `b.yaml:3:1: unknown key "cancelled"`, //nolint:misspell // a likely mistake
		table + "aggregate: other":              "b.yaml:3:",
		table + "fields: {kye: a}":              `unknown key "kye" in fields (did you mean "key"?)`,
		table + "fields: {key: '$.a[*]'}":       "b.yaml:3:15: fields.key: path $.a[*] may select several values",
		table + "fields: {id: {const: 1}}":      "b.yaml:3:10: fields.id cannot be a constant",
		table + "fields: {id: [a]}":             "b.yaml:3:14: fields.id: expected a name",
		table + "customer: $.guest":             "b.yaml:3:1: customer requires created_by",
		table + "created_by: A\namount: $.a":    "b.yaml:4:1: amount and currency must be set together",
		table + "created_by: A\ncanceled_by: A": "b.yaml:4:1: canceled_by lists A",
		table + "retention: 90":                 "b.yaml:3:12: retention: expected a duration such as 36h or 90d",
		table + "retention: 0.5d":               "b.yaml:3:1: retention must be at least 24h",
		table + "sample: true":                  `unknown key "sample"`,
		"aggregate: b\noutbox:\n  table: a.b\n  database: postgres://u:hunter2@h/d": "b.yaml:4:3: outbox.database must be ${env:NAME}",
	} {
		_, err := sources.Parse("b.yaml", []byte(text))
		require.ErrorContains(t, err, want, text)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestField_KeepsEveryDigit(t *testing.T) {
	doc, err := sources.ParseDocument([]byte(`{"a":[{"id":9007199254740993,"total":0.10}]}`))
	require.NoError(t, err)
	for path, want := range map[string]string{"$.a[0].id": "9007199254740993", "$.a[0].total": "0.10", "$.a": "", "$.b": ""} {
		f, err := sources.ParseField(path)
		require.NoError(t, err)
		got, ok := f.Text(doc)
		require.Equal(t, want, got)
		require.Equal(t, want != "", ok)
	}
}

func TestField_ContinuesIntoStrings(t *testing.T) {
	const inner = `{"id":9007199254740993,"tags":["a"],"ref":"MTIz"}`
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	envelope := func(body string) string { return `{"body":` + strconv.Quote(body) + `}` }
	for name, text := range map[string]string{
		"JSON string":      envelope(inner),
		"base64":           envelope(encode(inner)),
		"base64 in lines":  envelope(encode(inner)[:8] + "\n" + encode(inner)[8:]),
		"encoded twice":    envelope(strconv.Quote(inner)),
		"string at root":   strconv.Quote(envelope(encode(inner))),
		"base64 as a text": encode(envelope(inner)),
	} {
		doc, err := sources.ParseDocument([]byte(text))
		require.NoError(t, err, name)
		for path, want := range map[string]string{
			"$.body.id": "9007199254740993", "$.body.tags[0]": "a", "$.body.none": "", "$.body.ref.x": "",
			"$.body.ref": "MTIz", // a string at the end of a path is never decoded
		} {
			f, err := sources.ParseField(path)
			require.NoError(t, err)
			got, _ := f.Text(doc)
			require.Equal(t, want, got, "%s: %s", name, path)
		}
		require.True(t, doc.HasString("a"), name)
		require.False(t, doc.HasString("tags"), name)
	}
}

func TestParse_ReportsEveryProblemWithPosition(t *testing.T) {
	_, err := sources.Parse("b.yaml", []byte(`aggregate: booking
outbox:
  tabel: hotel.outbox
  rows: delete
creatd_by: Placed
fields: {id: [a]}
`))
	require.EqualError(t, err, `b.yaml:3:3: outbox.table must have the form schema.table, without quotes
b.yaml:3:3: unknown key "tabel" in outbox (did you mean "table"?)
b.yaml:4:9: outbox.rows cannot be "delete" (did you mean "deleted"?)
b.yaml:5:1: unknown key "creatd_by" (did you mean "created_by"?)
b.yaml:6:14: fields.id: expected a name, a JSONPath or {const: VALUE}`)
}
