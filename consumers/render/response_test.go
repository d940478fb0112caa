package render_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

func redaction(t testing.TB, paths string) []config.Path {
	t.Helper()
	s, err := config.Parse("t.yaml",
		[]byte("destination: x\non: E\nbase_url: http://h\nidempotent: true\nrequest: { url: /a }\nundo: none\nredact: { body: "+paths+" }\n"))
	require.NoError(t, err)
	return s.Redact.Body
}

func TestResponse(t *testing.T) {
	t.Parallel()
	paths := redaction(t, `[ $.a, "$.b[*].id", $.none, $.null, $.n ]`)
	r := render.NewResponse(nil, []byte(`{"a":"x","b":[{"id":1},{"id":2}],"null":null,"n":634866135153775564}`))
	require.True(t, r.IsComplete())
	text, ok := r.Text(paths[4])
	require.True(t, ok)
	require.Equal(t, "634866135153775564", text)
	_, ok = r.Text(paths[1])
	require.False(t, ok, "the path selects two values")

	for body, page := range map[string]bool{
		"": false, "OK": false, "null": false, `"a"`: false, `{"a":`: false, "\xff": false, `{"b":1,"a":"x"`: false,
		"<html><body>": true, "\ufeff\n<!DOCTYPE HTML>": true, "<!-- 404 --><HTML>": true, `<?xml version="1.0"?><a/>`: false,
	} {
		r = render.NewResponse(nil, []byte(body))
		require.False(t, r.IsComplete(), body)
		require.Equal(t, page, r.IsHTML(), body)
	}
	require.True(t, render.NewResponse(nil, []byte("\ufeff{}")).IsComplete(), "a byte order mark is ignored")
}

func TestRedact(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ body, paths, want string }{
		{`{"card":"4111111111111111","amount":10.50}`, `$.card`, `{"card":"***","amount":10.50}`},
		{`{"card": {"no":"4111111111111111","exp":[1,30]} , "n":1}`, `$.card`, `{"card": "***" , "n":1}`},
		{`{"card": {"no":"x","exp":2}}`, `[ $.card, $.card.no ]`, `{"card": "***"}`},
		{`{"cards":[{"no":1},{"no":"2"}]}`, `"$.cards[*].no"`, `{"cards":[{"no":"***"},{"no":"***"}]}`},
		{`{"a":{"pin":1},"b":[{"pin":2}]}`, `$..pin`, `{"a":{"pin":"***"},"b":[{"pin":"***"}]}`},
		{`{"note":"paid with 4111111111111111","ref":4111111111111111,"other":1}`, `$.none`, `{"note":"***","ref":"***","other":1}`},
		{`{"other":1}`, `$.card`, `{"other":1}`},
		{`card=4111`, `$.card`, `"***"`},
		{``, `$.card`, ``},
	} {
		masked, _ := render.Redact([]byte(c.body), redaction(t, c.paths), []string{"4111111111111111"})
		require.Equal(t, c.want, string(masked))
	}
	_, found := render.Redact([]byte(`{"card":{"no":"x\u0041","exp":[1,30]}}`), redaction(t, "$.card"), nil)
	require.Equal(t, []string{"xA", "1", "30"}, found)
}

func FuzzRedact(f *testing.F) {
	paths := redaction(f, `[ $.card, "$..pin", "$.list[1:]" ]`)
	for _, seed := range []string{
		`{"card":"canary-value"}`, `{"a":[{"pin":{"x":"canary-value"}}]}`, `{"list":[1,{"card":2}],"card":null}`, `[`, ``,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		masked, found := render.Redact(body, paths, nil)
		if len(body) == 0 {
			return
		}
		require.True(t, json.Valid(masked), "%q", masked)
		again, _ := render.Redact(body, paths, found)
		require.True(t, json.Valid(again))
	})
}

// TestDo_RejectsMaskedValues: what is not kept cannot be read by a later destination.
func TestDo_RejectsMaskedValues(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("t.yaml", []byte(
		"destination: x\non: E\nbase_url: http://h\nidempotent: true\nrequest: { url: /a, body: { v: \"{from:vault:$.card}\" } }\nundo: none\n"))
	require.NoError(t, err)
	out := render.Do(s, render.Input{
		Event: []byte(`{}`), Responses: map[string]render.Response{"vault": render.NewResponse(nil, []byte(`{"card":"***"}`))},
	})
	require.Equal(t, saga.OutcomeParked, out.Outcome)
	require.Contains(t, out.Reason, "vault redacts this value")
}

func TestQueryAndContentType(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("t.yaml", []byte(`destination: x
on: E
base_url: http://h
idempotent: true
request:
  url: /a?fixed=1
  query: { q: "{event:$.q}", "odd name": "a&b=c d", n: 5 }
  content_type: application/vnd.api+json
  body: { a: 1 }
undo: { method: POST, url: /undo, query: { id: "{response:$.id}" } }
`))
	require.NoError(t, err)
	out := render.Do(s, render.Input{Event: []byte(`{"q":"x/y&z=1 é"}`)})
	require.Zero(t, out.Outcome, out.Reason)
	require.Equal(t, "/a?fixed=1&q=x%2Fy%26z%3D1%20%C3%A9&odd%20name=a%26b%3Dc%20d&n=5", out.Request.URL)
	require.Equal(t, render.Header{Name: "Content-Type", Value: "application/vnd.api+json"}, out.Request.Header[0])

	undo := render.Undo(s, render.Input{Event: []byte(`{}`)}, out.Request, render.NewResponse(nil, []byte(`{"id":"r 1"}`)))
	require.Equal(t, "/undo?id=r%201", undo.Request.URL, undo.Reason)

	out = render.Do(s, render.Input{Event: []byte(`{}`)})
	require.Equal(t, saga.OutcomeParked, out.Outcome, "a missing query value must not be sent as empty")
}

// TestResponse_ReadsTruncatedBody: an id counts whatever else the response holds. Values that are
// cut off or not JSON are absent.
func TestResponse_ReadsTruncatedBody(t *testing.T) {
	t.Parallel()
	path := redaction(t, "$.charge.id")[0]
	for body, want := range map[string]string{
		`{"charge":{"id":"ch-1","amount":9`:                   "ch-1",
		`{"charge":{"id":"ch-1"},"note":"cut o`:               "ch-1",
		`{"score":NaN,"charge":{"id":12}}`:                    "12",
		"{\"name\":\"Jos\xe9\",\"charge\":{\"id\":\"ch-1\"}}": "ch-1",
		"{\"note\":\"a\nb\",\"charge\":{\"id\":\"ch-1\"}}":    "ch-1",
		`{"charge":{"id":"ch-1"}}<!-- served in 3 ms -->`:     "ch-1",
		`{"charge":{"id":"ch-`:                                "",
		`{"charge":{"id":12`:                                  "", // perhaps 123
		"{\"charge\":{\"id\":\"\xe9\"}}":                      "",
		`{"charge":`:                                          "",
		`{"charge"`:                                           "",
		`<html>{"charge":{"id":"ch-1"}}`:                      "",
	} {
		got, _ := render.NewResponse(nil, []byte(body)).Text(path)
		require.Equal(t, want, got, body)
	}
}

func TestPlaceholder_ConversionsAndHeaders(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("t.yaml", []byte(`destination: billing
on: E
base_url: http://h
idempotent: true
request:
  url: /charges
  body: { amount: "{event:$.total | text}", order: "{event:$.ref|number}", key: "{aggregateId | number}", note: "{event:$.total} EUR", list: "{event:$['a | b']}" }
undo:
  method: POST
  url: /charges/{id}/refunds
  extract: { id: "response:header:Location | basename" }
  body: { charge: "{id | number}", text: "{id}" }
`))
	require.NoError(t, err)
	in := render.Input{Event: []byte(`{"total":99.90,"ref":"0.50","a | b":[1]}`), AggregateID: "42"}
	out := render.Do(s, in)
	require.Equal(t, `{"amount":"99.90","order":0.50,"key":42,"note":"99.90 EUR","list":[1]}`, string(out.Request.Body), out.Reason)
	for location, body := range map[string]string{
		"/charges/7":                        `{"charge":7,"text":"7"}`,
		"https://api.example.com/v2/7/?a=b": `{"charge":7,"text":"7"}`,
		"/charges/ch-1":                     "",
		"":                                  "",
	} {
		undo := render.Undo(s, in, out.Request, render.NewResponse(http.Header{"Location": {location}}, nil))
		require.Equal(t, body, string(undo.Request.Body), undo.Reason)
	}
	in.Event = []byte(`{"total":99.90,"ref":"O-17"}`)
	out = render.Do(s, in)
	require.Equal(t, "body.order: placeholder {event:$.ref}: value is not a number", out.Reason)
}
