package render_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/render"
)

func TestInput_Masked(t *testing.T) {
	t.Parallel()
	const file = `
redact: { body: [$.card.no, $.pin] }
when: event.secret != ""
request:
  url: /a/{{ event.secret }}
  body:
    note: "{{ event.?note }}"
    total: "{{ event.sums[1].total }}"
    cents: "{{ minor(event.sums[1].total, 'USD') }}"
    card: "{{ event.card }}"
    pin: "{{ event.pin }}"
    lines: [{ $for: l in event.lines, sku: "{{ l.sku }}" }]
undo: none
`
	in := input(`{"secret":"canary","sums":[0,{"total":9.90}],"card":{"no":"canary","brand":"visa"},"pin":"canary","lines":[{"sku":"A"}]}`)
	old := parse(t, file)
	sent := render.Do(old, in).Request
	sent.Body, _ = render.Redact(sent.Body, old.Redact.Body, nil)
	in = in.Masked(old, sent)
	before := render.Do(old, in)
	require.Empty(t, before.Hidden)
	require.Contains(t, string(before.Request.Body), `"total":9.90,"cents":990`)
	require.NotContains(t, before.Request.URL+string(before.Request.Body), "canary")

	for change, want := range map[string]string{
		`event.pin → event['pin']`:                        "same",
		`event.pin → event.secret`:                        "different",
		`/a/{{ event.secret → /a/{{ event.pin`:            "different",
		`'USD' → 'KWD'`:                                   "different",
		`l.sku → l.name`:                                  "different",
		`in event.lines → in event.items`:                 "different",
		`event.secret != "" → event.sums[1].total > 9`:    "same",
		`event.secret != "" → event.card.brand != "visa"`: "different",
		`event.secret != "" → event.secret == "canary"`:   "event.secret",
		`event.secret != "" → event.card.no == "canary"`:  "event.card.no",
		`event.secret != "" → has(event.pin)`:             "event.pin",
		`event.secret != "" → size(event.sums) == 2`:      "event.sums",
	} {
		from, to, _ := strings.Cut(change, " → ")
		after := render.Do(parse(t, strings.Replace(file, from, to, 1)), in)
		got := after.Hidden
		if got == "" {
			got = map[bool]string{true: "same", false: "different"}[reflect.DeepEqual(before, after)]
		}
		require.Equal(t, want, got, change)
	}
}
