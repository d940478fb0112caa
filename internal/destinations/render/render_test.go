package render_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

func parse(t testing.TB, text string) *config.Spec {
	t.Helper()
	const head = "destination: billing\non: OrderCreated\nbase_url: \"${env:URL}\"\nidempotent: true\n" +
		"result: &ok [ { succeeded: status == 200 } ]\n"
	s, err := config.Parse("t.yaml", []byte(head+text))
	require.NoError(t, err)
	return s
}

func input(event string) render.Input {
	return render.Input{
		Event: []byte(event), EventID: "0190-e1", EventType: "OrderCreated", AggregateID: "17",
		CreatedAt: time.Date(2026, 5, 1, 10, 0, 0, 5e6, time.FixedZone("x", 7200)),
	}
}

func header(r render.Request, name string) string {
	for _, h := range r.Header {
		if h.Name == name {
			return h.Value
		}
	}
	return ""
}

func TestNumbersKeepTheirDigits(t *testing.T) {
	t.Parallel()
	s := parse(t, `
request:
  method: POST
  url: /orders/{{ event.orderId }}/charges?amount={{ event.amount }}
  headers: { X-Order: "{{ event.orderId }}" }
  body: { id: "{{ event.orderId }}", amount: "{{ event.amount }}", jpy: "{{ event.jpy }}", kwd: "{{ event.kwd }}", fixed: 1.10, text: "order {{ event.orderId }}: {{ event.amount }}" }
when: event.orderId != 9007199254740992
undo:
  method: POST
  url: /charges/{{ response.charge.id }}/refunds
  result: *ok
  body: { charge: "{{ response.charge.id }}", amount: "{{ request.amount }}", currency: "{{ event.currency }}" }
`)
	in := input(`{"orderId":9007199254740993,"amount":12345678.90,"jpy":5800,"kwd":1.234,"currency":"USD"}`)
	r := render.Do(s, in)
	require.Zero(t, r.Outcome, r.Reason)
	require.Equal(t, "/orders/9007199254740993/charges?amount=12345678.90", r.Request.URL)
	require.Equal(t, "9007199254740993", header(r.Request, "X-Order"))
	require.Equal(t,
		`{"id":9007199254740993,"amount":12345678.90,"jpy":5800,"kwd":1.234,"fixed":1.10,"text":"order 9007199254740993: 12345678.90"}`,
		string(r.Request.Body))
	require.Equal(t, "${env:URL}", r.Request.Base, "the base URL stays unresolved")

	undo := render.Undo(s, in, r.Request, render.NewResponse(200, nil, []byte(`{"charge":{"id":634866135153775564}}`)))
	require.Zero(t, undo.Outcome, undo.Reason)
	require.Equal(t, "/charges/634866135153775564/refunds", undo.Request.URL)
	require.Equal(t, `{"charge":634866135153775564,"amount":12345678.90,"currency":"USD"}`, string(undo.Request.Body))
}

func TestURLPlaceholders(t *testing.T) {
	t.Parallel()
	s := parse(t, `
request: { method: DELETE, url: "/stock/holds/{{ event.hid }}?reason={{ event.why }}" }
undo: none
`)
	cases := map[string]struct{ event, url, reason string }{
		"text":               {`{"hid":"h-1","why":"x"}`, "/stock/holds/h-1?reason=x", ""},
		"number":             {`{"hid":12,"why":true}`, "/stock/holds/12?reason=true", ""},
		"special":            {`{"hid":"a/b?x=1#f","why":"a&b=c d+é%"}`, "/stock/holds/a%2Fb%3Fx%3D1%23f?reason=a%26b%3Dc%20d%2B%C3%A9%25", ""},
		"dots inside":        {`{"hid":"a..b","why":"..."}`, "/stock/holds/a..b?reason=...", ""},
		"absent":             {`{"why":"x"}`, "", "url: event.hid: no such key: hid"},
		"null":               {`{"hid":null,"why":"x"}`, "", "url: event.hid: expected a string, number or boolean, got null"},
		"empty":              {`{"hid":"","why":"x"}`, "", "url: event.hid: value is blank"},
		"blank":              {`{"hid":"  \u00a0","why":"x"}`, "", "url: event.hid: value is blank"},
		"object":             {`{"hid":{},"why":"x"}`, "", "url: event.hid: expected a string, number or boolean, got a map"},
		"array":              {`{"hid":[1],"why":"x"}`, "", "url: event.hid: expected a string, number or boolean, got a list"},
		"path traversal":     {`{"hid":"../../admin","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"two dots":           {`{"hid":"..","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"one dot":            {`{"hid":".","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"backslash":          {`{"hid":"..\\admin","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"encoded dots":       {`{"hid":"%2e%2E%2f","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"encoded twice":      {`{"hid":"%252e%252e","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"encoded repeatedly": {`{"hid":"%25252525252e","why":"x"}`, "", "url: event.hid: value has a . or .. segment"},
		"line break":         {`{"hid":"h-1\n","why":"x"}`, "", "url: event.hid: value has a control character"},
		"NUL":                {`{"hid":"h\u0000","why":"x"}`, "", "url: event.hid: value has a control character"},
		"unpaired surrogate": {`{"hid":"h\ud800","why":"x"}`, "", "url: event.hid: the string is not valid Unicode"},
		"query null":         {`{"hid":"h","why":null}`, "", "url: event.why: expected a string, number or boolean, got null"},
		"too long":           {`{"hid":"` + strings.Repeat("h", 7999) + `","why":"x"}`, "", "url: the rendered URL is longer than 8000 bytes"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := render.Do(s, input(c.event))
			if c.reason != "" {
				require.Equal(t, saga.OutcomeParked, r.Outcome)
				require.Equal(t, c.reason, r.Reason)
				return
			}
			require.Zero(t, r.Outcome, r.Reason)
			require.Equal(t, c.url, r.Request.URL)
		})
	}
}

func TestURL_PartialSegments(t *testing.T) {
	t.Parallel()
	s := parse(t, "request: { method: GET, url: \"/a/.{{ event.x }}/ORD-{{ event.y }}\" }\nundo: none\n")
	require.Equal(t, "/a/.z/ORD-7", render.Do(s, input(`{"x":"z","y":7}`)).Request.URL)
	r := render.Do(s, input(`{"x":"%2e","y":7}`))
	require.Equal(t, saga.OutcomeParked, r.Outcome)
}

func TestInjection(t *testing.T) {
	t.Parallel()
	s := parse(t, `
request:
  method: POST
  url: /customers
  body: { name: "{{ event.name }}", greeting: "Dear {{ event.name }}!", braces: "{x} {{ '{{' }} }}" }
undo: none
`)
	name := "Ann \"A\" \\ \n {{ event.cid }} ${TOKEN} {{.Env}} <&>"
	event, err := json.Marshal(map[string]string{"name": name, "cid": "leak"})
	require.NoError(t, err)
	r := render.Do(s, input(string(event)))
	require.Zero(t, r.Outcome, r.Reason)
	var body map[string]string
	require.NoError(t, json.Unmarshal(r.Request.Body, &body))
	require.Equal(t, map[string]string{"name": name, "greeting": "Dear " + name + "!", "braces": "{x} {{ }}"}, body)

	s = parse(t, `
headers: { X-Customer: "{{ event.name }}" }
request: { method: POST, url: /customers }
undo: none
`)
	for _, value := range []string{`a\r\nX-Admin: canary`, `a\u0000`, `a\u0085`, ``, `  `} {
		r := render.Do(s, input(`{"name":"`+value+`"}`))
		require.Equal(t, saga.OutcomeParked, r.Outcome, value)
		require.Contains(t, r.Reason, "header X-Customer: ")
		require.NotContains(t, r.Reason, "canary")
	}
	r = render.Do(s, input(`{"name":"Zoë"}`))
	require.Equal(t, "Zoë", header(r.Request, "X-Customer"))
}

func TestBodyValues(t *testing.T) {
	t.Parallel()
	s := parse(t, `
request: { method: POST, url: /a, body: { v: "{{ event.v }}" } }
undo: none
`)
	for event, want := range map[string]string{
		`{"v": null}`:              `{"v":null}`,
		`{"v":""}`:                 `{"v":""}`,
		`{"v":{"b":1,"a":[2,{}]}}`: `{"v":{"b":1,"a":[2,{}]}}`,
		`{"v":1E+2}`:               `{"v":1E+2}`,
		`{"v":"\ud800"}`:           `{"v":"\ud800"}`,
		`{"v":1,"v":2}`:            `{"v":2}`,
		`{"w":1}`:                  "body.v: event.v: no such key: v",
		`[]`:                       "body.v: event.v: a list has no keys",
		`{"v":`:                    "event is not valid UTF-8 JSON",
		"{\"v\":\"\xff\"}":         "event is not valid UTF-8 JSON",
		``:                         "event is not valid UTF-8 JSON",
	} {
		r := render.Do(s, input(event))
		if r.Outcome == 0 {
			require.Equal(t, want, string(r.Request.Body), event)
		} else {
			require.Equal(t, saga.OutcomeParked, r.Outcome)
			require.Equal(t, want, r.Reason, event)
		}
	}
	s = parse(t, "request: { method: POST, url: /a, body: \"{{ event }}\" }\nundo: none\n")
	require.Equal(t, `{"z":1, "a":2}`, string(render.Do(s, input(` {"z":1, "a":2} `)).Request.Body), "a whole event keeps its key order")

	s = parse(t, "request: { method: POST, url: /a, body: { l: [\"{{ event.i.last() }}\", \"no {{ event.o }}\"] } }\nundo: none\n")
	require.Equal(t, `{"l":[2,"no x"]}`, string(render.Do(s, input(`{"i":[1,2],"o":"x"}`)).Request.Body))
	require.Equal(t, "body.l[1]: event.o: expected a string, number or boolean, got null", render.Do(s, input(`{"i":[1],"o":null}`)).Reason)
}

func TestStandardHeaders(t *testing.T) {
	t.Parallel()
	s := parse(t, `
headers: { X-Tenant: acme }
request: { method: POST, url: /a, body: {} , headers: { content-type: application/vnd.api+json } }
undo: { method: POST, url: /undo, result: *ok }
`)
	in := input(`{}`)
	r := render.Do(s, in)
	require.Equal(t, []render.Header{
		{Name: "X-Event-Id", Value: "0190-e1"},
		{Name: "X-Event-Type", Value: "OrderCreated"},
		{Name: "X-Aggregate-Id", Value: "17"},
		{Name: "X-Destination", Value: "billing"},
		{Name: "X-Created-At", Value: "2026-05-01T08:00:00.005Z"},
		{Name: "X-Tenant", Value: "acme"},
		{Name: "content-type", Value: "application/vnd.api+json"},
	}, r.Request.Header)
	undo := render.Undo(s, in, r.Request, render.Response{})
	require.Equal(t, "17", header(undo.Request, "X-Undo-Aggregate-Id"))
	require.Equal(t, "OrderCreated", header(undo.Request, "X-Undo-Event-Type"))
	require.Equal(t, "billing", header(undo.Request, "X-Undo-Destination"))
	require.Equal(t, "acme", header(undo.Request, "X-Tenant"), "an undo inherits the common headers")
	require.Empty(t, header(undo.Request, "Content-Type"), "no body, no content type")

	in.AggregateID = "17\r\nX-Admin: 1"
	require.Equal(t, "header X-Aggregate-Id: value has a control character", render.Do(s, in).Reason)
}

func TestRouting(t *testing.T) {
	t.Parallel()
	const routes = `
routes:
  - { when: number(from.fraudCheck.riskScore) < 70, url: /low, undo: none }
  - { when: number(from.fraudCheck.riskScore) <= 100, url: /high, undo: none }
`
	do := func(tail, response string) render.Rendered {
		in := input(`{}`)
		in.Responses = map[string]render.Response{"fraudCheck": render.StoredResponse(200, nil, []byte(response), false)}
		return render.Do(parse(t, routes+tail), in)
	}
	for score, want := range map[string]string{`70`: "/high", `7E1`: "/high", `69.999999999999999`: "/low", `"70"`: "/high", `-1e400`: "/low"} {
		require.Equal(t, want, do("", `{"riskScore":`+score+`}`).Request.URL, score)
	}
	for otherwise, want := range map[string]saga.Outcome{
		"park": saga.OutcomeParked, "skip": saga.OutcomeSkipped, "reject": saga.OutcomeRejected,
	} {
		r := do("otherwise: "+otherwise, `{"riskScore":101}`)
		require.Equal(t, want, r.Outcome)
		require.Contains(t, r.Reason, "no route matches: routes[0].when is false: number(from.fraudCheck.riskScore) < 70; routes[1]")
	}
	for response, want := range map[string]string{
		`{}`:                     "no such key: riskScore",
		`{"riskScore":null}`:     "expected a number or a string, got null",
		`{"riskScore":"canary"}`: "the string is not a number",
		`{"riskScore":"***"}`:    "the value was redacted before it was stored",
		`{"riskScore":1`:         "the JSON is truncated or invalid",
		`not json`:               "the response from fraudCheck is not JSON",
	} {
		r := do("  - { url: /fallback, undo: none }\notherwise: skip", response)
		require.Equal(t, saga.OutcomeParked, r.Outcome, "an error must not fall through")
		require.Equal(t, "routes[0].when: number(from.fraudCheck.riskScore) < 70: "+want, r.Reason)
	}
}

func TestWhen_SkipsOnlyIfFalse(t *testing.T) {
	t.Parallel()
	s := parse(t, "when: event.gift\nrequest: { url: /a }\nundo: none\n")
	for event, want := range map[string]saga.Outcome{
		`{"gift":true}`: 0, `{"gift":false}`: saga.OutcomeSkipped, `{}`: saga.OutcomeParked, `{"gift":"false"}`: saga.OutcomeParked,
	} {
		require.Equal(t, want, render.Do(s, input(event)).Outcome, event)
	}
	s = parse(t, "when: has(from.skipped)\nrequest: { url: /a }\nundo: none\n")
	require.Equal(t, "when is false: has(from.skipped)", render.Do(s, input(`{}`)).Reason)
}

func TestDo_ParksWithoutResponseThatItReads(t *testing.T) {
	t.Parallel()
	for _, file := range []string{
		`request: { url: "/a/{{ from.capture.id }}" }`,
		`request: { url: /a, query: { id: '{{ from["capture"].id }}' } }`,
		`request: { url: /a, body: { ids: ["{{ from.capture.id }}"] } }`,
		`request: { url: /a, headers: { X-Id: "{{ from.capture.id }}" } }`,
		"request: { url: /a }\nwhen: event.paid && from.capture.amount > 0",
	} {
		s := parse(t, file+"\nundo: none\n")
		in := input(`{"paid":true}`)
		r := render.Do(s, in)
		require.Equal(t, saga.OutcomeParked, r.Outcome, file)
		require.Equal(t, saga.ReasonMissingResponse, r.Code, file)
		require.Contains(t, r.Reason, "cannot read from.capture: capture has not succeeded earlier in this ", file)

		in.Responses = map[string]render.Response{"capture": render.StoredResponse(200, nil, []byte(`{}`), false)}
		r = render.Do(s, in)
		require.Equal(t, saga.OutcomeParked, r.Outcome, file)
		require.Equal(t, saga.ReasonRenderFailed, r.Code, "a response that lacks a field calls for a corrected file")
	}
}

// withUnknownCapture returns the input of an order whose create event Ebb does not have.
func withUnknownCapture(event string) render.Input {
	in := input(event)
	in.Missing = map[string]string{"capture": saga.ErrUnknownCreate.Error()}
	return in
}

// parseWithoutUndo parses a file, and adds "undo: none" unless it has routes.
func parseWithoutUndo(t *testing.T, file string) *config.Spec {
	t.Helper()
	if !strings.HasPrefix(file, "routes:") {
		file += "\nundo: none"
	}
	return parse(t, file+"\n")
}

func TestDo_ParksIfResultDependsOnUnknownResponse(t *testing.T) {
	t.Parallel()
	files := []string{
		`request: { url: "/a/{{ has(event.paymentId) ? event.paymentId : from.capture.id }}" }`,
		`request: { url: /a, query: { id: '{{ from.?capture.id }}' } }`,
		`request: { url: /a, body: { id: "{{ from.?capture.?id }}" } }`,
		`request: { url: /a, body: { all: "{{ from.capture }}" } }`,
		`request: { url: /a, body: { ids: "{{ [?from.?capture.id] }}" } }`,
		`request: { url: /a, body: { ids: "{{ {?'id': from.?capture.id} }}" } }`,
		`request: { url: /a, headers: { X-Id: "{{ from.?capture.id.orValue('none') }}" } }`,
		"routes:\n  - { when: has(from.capture), url: /a, undo: none }\n  - { url: /b, undo: none }",
	}
	for _, condition := range []string{
		`has(from.capture)`,
		`!has(from.capture)`,
		`has(from.capture.id)`,
		`from.?capture.hasValue()`,
		`from[?"capture"].hasValue()`,
		`from["capture"] != null`,
		`"id" in from.capture`,
		`size(from.capture) > 0`,
		`from.?capture.paid.orValue(false)`,
		`from.?capture.paid.or(event.?paid).orValue(false)`,
		`from.?capture.optMap(c, c.paid).orValue(false)`,
		`from.capture.exists(name, name == "id")`,
		`event.items.exists(item, has(from.capture))`,
		`event.items.all(item, has(from.capture))`,
		`event.items.exists_one(item, has(from.capture))`,
		`size(event.items.filter(item, has(from.capture))) > 0`,
		`has(from.capture) ? true : false`,
		`event.paid && has(from.capture)`,
		`has(from.capture) && event.paid`,
		`!event.paid || has(from.capture)`,
		`has(from.capture) || !event.paid`,
	} {
		files = append(files, "request: { url: /a }\nwhen: '"+condition+"'")
	}
	for _, file := range files {
		r := render.Do(parseWithoutUndo(t, file), withUnknownCapture(`{"paid":true,"items":[1]}`))
		require.Equal(t, saga.OutcomeParked, r.Outcome, file)
		require.Equal(t, saga.ReasonMissingResponse, r.Code, "%s: %s", file, r.Reason)
		require.Contains(t, r.Reason, "cannot read from.capture: the create event is unknown", file)
		require.Contains(t, r.Reason, "has(event.paymentId) ? event.paymentId : from.capture.id", file)
	}
}

func TestDo_IgnoresUnknownResponseThatDoesNotMatter(t *testing.T) {
	t.Parallel()
	const sent = saga.Outcome(0)
	for file, want := range map[string]saga.Outcome{
		`request: { url: "/pi_1" }` + "\nafter: [capture]":                                                                sent,
		`request: { url: "/{{ has(event.paymentId) ? event.paymentId : from.capture.id }}" }`:                             sent,
		`request: { url: "/{{ event.?paymentId.orValue(from.capture.id) }}" }`:                                            sent,
		"request: { url: /pi_1 }\nwhen: has(event.paymentId) || has(from.capture)":                                        sent,
		"request: { url: /pi_1 }\nwhen: has(from.capture) || has(event.paymentId)":                                        sent,
		"routes: [{ when: has(event.paymentId), url: /pi_1, undo: none }, { url: '/{{ from.capture.id }}', undo: none }]": sent,
		"request: { url: '/{{ from.capture.id }}' }\nwhen: event.amount > 0":                                              saga.OutcomeSkipped,
		"request: { url: '/{{ from.capture.id }}' }\nwhen: has(from.capture) && event.amount > 0":                         saga.OutcomeSkipped,
	} {
		r := render.Do(parseWithoutUndo(t, file), withUnknownCapture(`{"paymentId":"pi_1","amount":0}`))
		require.Equal(t, want, r.Outcome, "%s: %s", file, r.Reason)
		if want == sent {
			require.Equal(t, "/pi_1", r.Request.URL, file)
		}
	}
}

// A lookup must not search for another record than the request created.
func TestScope_UnknownResponseFailsLookup(t *testing.T) {
	t.Parallel()
	s := parse(t, "request: { url: /a, query: { id: '{{ from.?capture.id }}' } }\nundo: none\n")
	r := render.Scope{Input: withUnknownCapture(`{}`)}.Render(s, &s.Routes[0].Call)
	require.Equal(t, saga.OutcomeParked, r.Outcome)
	require.Contains(t, r.Reason, "the response from capture is unknown")
}

func TestUndoOutcomes(t *testing.T) {
	t.Parallel()
	s := parse(t, `
routes:
  - when: has(event.kind)
    url: /a
    undo: none
  - url: /b
    form: { amount: 5 }
    undo:
      method: DELETE
      url: /b/{{ response.id }}
      result: *ok
      body: { amount: "{{ request.amount }}", at: "{{ meta.createdAt }}" }
`)
	in := input(`{}`)
	first := render.Do(s, input(`{"kind":"a"}`)).Request
	require.Equal(t, saga.OutcomeSkipped, render.Undo(s, in, first, render.Response{}).Outcome)

	second := render.Do(s, in).Request
	require.Equal(t, "url: response.id: the response is not available", render.Undo(s, in, second, render.Response{}).Reason)
	for body, want := range map[string]string{
		``:                   "the response is not JSON",
		`{}`:                 "no such key: id",
		`{"id":"../canary"}`: "value has a . or .. segment",
	} {
		r := render.Undo(s, in, second, render.NewResponse(200, nil, []byte(body)))
		require.Equal(t, saga.OutcomeParked, r.Outcome)
		require.Equal(t, "url: response.id: "+want, r.Reason)
	}
	r := render.Undo(s, in, second, render.NewResponse(200, nil, []byte(`{"id":"x"}`)))
	require.Equal(t, 1, r.Request.Route)
	require.Equal(t, `{"amount":5,"at":"2026-05-01T08:00:00.005Z"}`, string(r.Request.Payload()))
}

func BenchmarkDo(b *testing.B) {
	s := parse(b, `
request:
  method: POST
  url: "/orders/{{ event.orderId }}"
  body: { orderId: "{{ event.orderId }}", amount: "{{ event.totalAmount }}", currency: "{{ event.currency }}" }
when: event.shippingType == "domestic"
undo: none
`)
	in := input(
		`{"orderId":9007199254740993,"customerId":"c-1","totalAmount":99.90,"currency":"EUR","shippingType":"domestic","createdAt":"2026-05-01T08:00:00Z"}`)
	b.ReportAllocs()
	for b.Loop() {
		if r := render.Do(s, in); r.Outcome != 0 {
			b.Fatal(r.Reason)
		}
	}
}
