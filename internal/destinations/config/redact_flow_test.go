package config_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/theory/jsonpath"

	"github.com/ebbline/ebb/internal/destinations/config"
)

func TestRedactedOrigins_Event(t *testing.T) {
	t.Parallel()
	const (
		head = "destination: pay\non: placed\nidempotent: true\n"
		http = "base_url: https://pay.example.com\nresult: [{ succeeded: status == 200 }]\n"
	)
	post := func(body string) string { return http + "undo: none\nrequest:\n  url: /pay\n  body: " + body }
	fields := strings.Fields("a b a.pin a.name a.items[2].pin lines[0].sku")
	all := strings.Join(fields, " ")
	const allOfA = "a a.pin a.name a.items[2].pin"
	for name, c := range map[string]struct{ file, redact, masked string }{
		"renamed":         {post(`{ card: "{{ event.b }}", who: "{{ event.a }}" }`), "body: $.card", "b"},
		"in a text":       {post(`{ x: { card: "no. {{ event.b }}" } }`), "body: $.x", "b"},
		"computed":        {post(`{ card: "{{ event.a.pin + event.b }}" }`), "body: $..card", "b a.pin"},
		"only a response": {post(`{ n: "{{ event.b }}", m: "{{ event.?a.orValue(1) }}" }`), "body: $..secret", ""},
		"part of a copy":  {post(`{ payer: "{{ event.a }}" }`), "body: $.payer.pin", "a.pin a.items[2].pin"},
		"unnamed part":    {post(`{ payer: "{{ event.a }}" }`), `body: "$.payer[*]"`, allOfA},
		"built member":    {post(`{ x: "{{ {'pin': event.b} }}" }`), "body: $..pin", "b"},
		"computed member": {post(`{ x: "{{ {event.b: event.a} }}" }`), "body: $.x.pin", "a b a.pin a.name a.items[2].pin"},
		"other member":    {post(`{ x: "{{ {'id': event.b} }}" }`), "body: $..pin", ""},
		"loop":            {post(`{ x: [{ $for: l in event.lines, s: "{{ l.sku }}" }] }`), `body: "$.x[*].s"`, "lines[0].sku"},
		"whole event":     {post(`"{{ event }}"`), "body: $.b", "b"},
		"computed name":   {post(`{ card: "{{ event[event.b] }}" }`), "body: $.card", all},
		"header":          {post("{}\n  headers: { X-Pin: \"{{ event.a.pin }}\" }"), "headers: x-pin", "a.pin"},
		"handler":         {"handler: go", "body: $.b", "b"},
		"handler's input": {"handler: go\ninput: { x: \"{{ event.a }}\", token: \"{{ event.b }}\" }", "body: $.token", "b"},
		"through a request": {http + `request: { url: /pay, body: { x: "{{ event.b }}", y: "{{ event.a }}" } }
undo: { method: POST, url: /undo, body: { card: "{{ request.x }}" }, result: [{ succeeded: status == 200 }] }`, "body: $.card", "b"},
	} {
		spec, err := config.Parse("pay.yaml", []byte(head+c.file+"\nredact: { "+c.redact+" }\n"))
		require.NoError(t, err, name)
		var masked []string
		for _, field := range fields {
			covers := func(p config.Path) bool { return p.Covers(jsonpath.MustParse("$." + field)) }
			if slices.ContainsFunc(spec.RedactedOrigins().Event, covers) {
				masked = append(masked, field)
			}
		}
		require.Equal(t, c.masked, strings.Join(masked, " "), name)
	}
}

func TestRedactedOrigins_Bodies(t *testing.T) {
	t.Parallel()
	const head = `destination: pay
on: placed
idempotent: true
base_url: https://pay.example.com
result: [{ succeeded: status == 200 }]
redact: { body: $.card, headers: X-Card }
`
	request := func(keys string) string { return "undo: none\nrequest: { url: /pay, " + keys + " }" }
	undo := func(body string) string {
		return `request: { url: /pay, body: { b: "{{ from.vault.a }}" } }
undo: { method: POST, url: /undo, result: [{ succeeded: status == 200 }], body: ` + body + " }"
	}
	for name, c := range map[string]struct{ file, masked string }{
		"earlier step":    {request(`body: { card: "{{ from.vault.a }}", other: "{{ from.vault.b }}" }`), "vault.a"},
		"header":          {request(`headers: { X-Card: "{{ from.vault.b }}" }`), "vault.b"},
		"whole response":  {request(`body: { card: "{{ from.vault }}" }`), "vault.a vault.b"},
		"not redacted":    {request(`body: { other: "{{ from.vault.a }}" }`), ""},
		"undo's response": {undo(`{ card: "{{ response.a }}" }`), "pay.a"},
		"undo's request":  {undo(`{ card: "{{ request.b }}" }`), "vault.a pay.b"},
	} {
		spec, err := config.Parse("pay.yaml", []byte(head+c.file))
		require.NoError(t, err, name)
		var masked []string
		for _, field := range strings.Fields("vault.a vault.b pay.a pay.b") {
			destination, member, _ := strings.Cut(field, ".")
			covers := func(p config.Path) bool { return p.Covers(jsonpath.MustParse("$." + member)) }
			if slices.ContainsFunc(spec.RedactedOrigins().Bodies[destination], covers) {
				masked = append(masked, field)
			}
		}
		require.Equal(t, c.masked, strings.Join(masked, " "), name)
	}
}
