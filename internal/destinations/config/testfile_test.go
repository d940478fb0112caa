package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

func TestWithoutTests(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"a.yaml", "a.test.yaml", "test.yml", "test.test.yml"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	files, err := yamlfile.ReadDir(dir)
	require.NoError(t, err)
	files = config.WithoutTests(files)
	require.Len(t, files, 2)
	require.Equal(t, []string{"a.yaml", "test.yml"}, []string{filepath.Base(files[0].Path), filepath.Base(files[1].Path)})
}

func TestParseTests_AppliesDefaultsAndKeepsDigits(t *testing.T) {
	t.Parallel()
	cases, err := config.ParseTests("a.test.yaml", []byte(`
event: { id: 9007199254740993, total: 99.90, note: "<b>" }
from: { fraud: { score: 1 } }
meta: { aggregateId: a-1 }
cases:
  - { name: override, event: { total: 1.230, extra: null }, meta: { eventType: E }, calls: [ { result: skipped } ] }
  - { name: default, calls: [ { result: skipped } ] }
`))
	require.NoError(t, err)
	require.Equal(t, `{"id":9007199254740993,"total":1.230,"note":"<b>","extra":null}`, string(cases[0].Event))
	require.Equal(t, `{"id":9007199254740993,"total":99.90,"note":"<b>"}`, string(cases[1].Event))
	require.Equal(t, `{"score":1}`, string(cases[0].From["fraud"]))
	require.Equal(t, []string{"a-1", "E", ""}, []string{cases[0].AggregateID, cases[0].EventType, cases[1].EventType})
}

func TestParseTests_RejectsInvalidFiles(t *testing.T) {
	t.Parallel()
	call := func(text string) string { return "event: {}\ncases: [ { name: a, calls: [ " + text + " ] } ]" }
	for text, want := range map[string]string{
		"":                            "file is empty",
		"event: {}\ncases: []":        "cases must be a list with at least one item",
		"cases: [ { name: a } ]":      "cases[0] has no event",
		"meta: { createdAt: today }":  "must be an RFC 3339 time",
		call(""):                      "calls must be a list with at least one item",
		call("{}"):                    "calls[0] checks nothing",
		call("{ reslt: parked }"):     `a.test.yaml:2:32: unknown key "reslt" in cases[0].calls[0] (did you mean "result"?)`,
		call("{ result: ok }"):        `result cannot be "ok"`,
		call("{ id: x }"):             "id applies only to callbacks",
		call("{ reason: x }"):         "result is required",
		call("{ request: {} }"):       "request checks nothing",
		call("{ request: [ a ] }"):    "request must be a mapping",
		call("{ response: {} }"):      "status must be an HTTP status",
		call("{ call: undo.refund }"): `call cannot be "undo.refund"`,

		call("{ request: { headers: {} } }"):                                      "request checks nothing",
		call("{ request: { url: '/a?b=1' } }"):                                    "url must not have a query",
		call("{ request: { body: {}, form: {} } }"):                               "cannot have both body and form",
		call("{ request: { url: /a }, response: { status: 200 } }"):               "result is required",
		call("{ response: { status: 200, body: 1, text: a }, result: retry }"):    "cannot have both body and text",
		call("{ call: callback, request: { url: /a } }"):                          "a callback has no request",
		call("{ call: callback, response: { status: 200, body: 1 }, id: x }"):     "must have a body and nothing else",
		"event: {}\ncases: [ &a { name: a, calls: [ { result: parked } ] }, *a ]": "duplicate case name",
	} {
		_, err := config.ParseTests("a.test.yaml", []byte(text))
		require.ErrorContains(t, err, want, text)
	}
}
