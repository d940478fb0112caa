package render_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

const cart = `{"total":99.90,"note":null,"name":"a&b=c é+","tags":{"z":1,"a":"x"},"urls":["u1","u2"],"empty":[],"odd":{"a][b":1},
	"lines":[{"sku":"A","parts":[1,2]},{"sku":"B","parts":[],"gift":true}]}`

// do renders a file whose request mapping has the given content.
func do(t *testing.T, request, event string) render.Rendered {
	t.Helper()
	return render.Do(parse(t, "undo: none\nrequest:\n  "+request), input(event))
}

func TestOptionalsAreOmitted(t *testing.T) {
	t.Parallel()
	r := do(t, `url: /a
  query: { a: "{{ event.?note }}", b: "{{ event.?total }}", c: "{{ event.?none }}" }
  headers: { X-A: "{{ event.?note }}", X-B: "{{ event.?total }}" }
  body:
    a: "{{ event.?note }}"
    b: ["{{ event.?none }}", 1, "{{ event.?note }}"]
    c: { d: "{{ event.?note }}" }
    e: "{{ event.?note }}"`, cart).Request
	require.Equal(t, "/a?b=99.90", r.URL)
	require.Equal(t, `{"b":[1],"c":{}}`, string(r.Body))
	require.Equal(t, []render.Header{{Name: "X-B", Value: "99.90"}}, r.Header[6:])

	require.Empty(t, do(t, `query: { a: "{{ event.?note }}" }`, cart).Request.URL)
	require.Equal(t, "body: event.?note: the optional is empty", do(t, `body: "{{ event.?note }}"`, cart).Reason)
	require.Equal(t, "url: dyn(event.?note): the optional is empty", do(t, `url: "/a/{{ dyn(event.?note) }}"`, cart).Reason)
}

func TestLoops(t *testing.T) {
	t.Parallel()
	r := do(t, `body:
    - { $for: x in event.?none, a: 1 }
    - $for: line in event.lines
      gift: "{{ line.?gift }}"
      parts:
        - $for: part in line.parts
          id: "{{ line.sku }}-{{ part }}"
    - "{{ event.lines.map(l, l.sku) }}"`, cart)
	require.Equal(t, `[{"parts":[{"id":"A-1"},{"id":"A-2"}]},{"gift":true,"parts":[]},["A","B"]]`, string(r.Request.Body), r.Reason)

	require.Equal(t, "body[0]: event.tags: expected a list, got a map", do(t, `body: [{ $for: x in event.tags, a: 1 }]`, cart).Reason)
	require.Equal(t, "body[0].a: x.gift: no such key: gift", do(t, `body: [{ $for: x in event.lines, a: "{{ x.gift }}" }]`, cart).Reason)
}

func TestLoops_AreBounded(t *testing.T) {
	t.Parallel()
	event := `{"l":[` + strings.Repeat("0,", 2000) + `0],"empty":[]}`
	for request, want := range map[string]string{
		`body: [{ $for: a in event.l, b: [{ $for: b in event.l, c: "` + strings.Repeat("x", 1000) + `" }] }]`: "larger than 8 MiB",
		`body: [{ $for: a in event.l, b: [{ $for: "b in event.l.filter(x, false)", c: 1 }] }]`:                "cost limit",
	} {
		r := do(t, request, event)
		require.Equal(t, saga.OutcomeParked, r.Outcome)
		require.Contains(t, r.Reason, want)
	}
}

func TestPayload(t *testing.T) {
	t.Parallel()
	const form = "application/x-www-form-urlencoded"
	for _, c := range []struct{ request, contentType, payload string }{
		{`form: { b: "{{ event.total }}", a: "{{ event.name }}", c: true, d: "" }`, form, "b=99.90&a=a%26b%3Dc+%C3%A9%2B&c=true&d="},
		{`form: { m: "{{ event.tags }}", e: "{{ event.empty }}", n: "{{ event.?note }}" }`, form, "m[z]=1&m[a]=x"},
		{`form: { l: [{ $for: l in event.lines, sku: "{{ l.sku }}" }], u: "{{ event.urls }}" }`, form, "l[0][sku]=A&l[1][sku]=B&u[0]=u1&u[1]=u2"},
		{`form: { U: "{{ event.urls }}", l: [{ a: 1 }], "e[]": [x, y] }` + "\n  form_lists: repeated", form, "U=u1&U=u2&l[0][a]=1&e[]=x&e[]=y"},
		{`form: "{{ event.tags }}"` + "\n  content_type: " + form + "; charset=utf-8", form + "; charset=utf-8", "z=1&a=x"},
		{`body: "total=\"{{ event.total }}\"\n"` + "\n  content_type: text/plain", "text/plain", "total=\"99.90\"\n"},
		{`body: "a"` + "\n  headers: { Content-Type: text/csv }", "text/csv", "a"},
		{`body: "a"`, "application/json", `"a"`},
		{`body: { a: 1 }` + "\n  content_type: application/x-amz-json-1.0", "application/x-amz-json-1.0", `{"a":1}`},
		{`body: "{{ event.tags }}"` + "\n  content_type: application/x-amz-json-1.0", "application/x-amz-json-1.0", `{"z":1,"a":"x"}`},
		{`body: { query: "{ a { b }}", v: "{{ {'a': {'b': '}}'}} }}", p: "${{ event.total }}" }`, "application/json",
			`{"query":"{ a { b }}","v":{"a":{"b":"}}"}},"p":"$99.90"}`},
	} {
		r := do(t, c.request, cart)
		require.Zero(t, r.Outcome, r.Reason)
		require.Equal(t, strings.NewReplacer("[", "%5B", "]", "%5D").Replace(c.payload), string(r.Request.Payload()))
		require.Equal(t, c.contentType, header(r.Request, "Content-Type"))
	}
	for request, want := range map[string]string{
		`form: { a: "{{ event.note }}" }`:                           "form: a form cannot contain null; use .? to omit the field",
		`form: { a: "{{ event.odd }}" }`:                            "form: a key is empty, or is nested and has a bracket",
		`form: "{{ event.urls }}"`:                                  "form: value must be a map, but is an array",
		`body: "{{ event.tags }}"` + "\n  content_type: text/plain": "body: value must be a string for this content type, but is an object",
	} {
		require.Equal(t, want, do(t, request, cart).Reason)
	}
}

func TestRoutes_ReplaceInheritedForm(t *testing.T) {
	t.Parallel()
	s := parse(t, `
request: { form: { a: [1] }, form_lists: repeated }
routes:
  - { when: event.n == 1, undo: none }
  - { when: event.n == 2, form: { b: [2] }, undo: none }
  - { body: { c: 3 }, undo: none }
`)
	for event, want := range map[string]string{`{"n":1}`: "a=1", `{"n":2}`: "b=2", `{"n":3}`: `{"c":3}`} {
		require.Equal(t, want, string(render.Do(s, input(event)).Request.Payload()))
	}
}

func TestReferenceExample(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/reference/destinations/expressions.md")
	require.NoError(t, err)
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindSubmatch(text)
	require.NotNil(t, example)
	in := input(`{"totalAmount":500,"currency":"ISK","customerId":"c-1","metadata":{},"lines":[{"sku":"A","name":"Tea"}]}`)
	in.Responses = map[string]render.Response{"fraudCheck": render.StoredResponse(200, nil, []byte(`{"riskScore":"7"}`), false)}
	r := render.Do(parse(t, string(example[1])+"undo: none\n"), in)
	require.Equal(t, "amount=50000&skus%5B0%5D=A&lines%5B0%5D%5Bname%5D=Tea", string(r.Request.Payload()), r.Reason)
}
