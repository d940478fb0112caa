package config

import (
	"cmp"
	"flag"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

var update = flag.Bool("update", false, "update docs/reference/destination-files.md; new keys have no description")

const (
	reference       = "../../../docs/reference/destination-files.md"
	keysStartMarker = "<!-- keys -->\n"
	keysEndMarker   = "<!-- end of keys -->\n"
)

// allKeyFiles covers every mapping in the format, so that the parser visits every key.
var allKeyFiles = []string{`destination: a
on: E
base_url: http://h
auth: { basic: {} }
tls: {}
idempotent: { window: 24h }
rate_limit: { per_second: 1 }
redact: {}
poll: { url: /a }
abort: { url: /a }
callback: {}
lookup: { url: /a }
compensation_hold: {}
request: { url: /a }
undo: { url: /a, method: POST, idempotent: { window: 24h }, lookup: { url: /a }, poll: { url: /a }, callback: {} }
`, `destination: a
on: E
base_url: http://h
auth: { header: {} }
routes: [ { url: /a, undo: none, abort: { url: /a }, poll: { url: /a }, callback: {} } ]
`, `destination: a
on: E
base_url: http://h
auth: { oauth2: {} }
request: { url: /a }
undo: none
`, `destination: a
auth: { aws: {} }
`, `destination: a
on: E
handler: go
find: { consistency_delay: 1s }
undo: { find: { consistency_delay: 1s } }
`}

// parserKeys maps every key in the format to the parser's description of its value, or to "" for a
// composite value.
func parserKeys() map[string]string {
	out := map[string]string{}
	for _, text := range allKeyFiles {
		c := &yamlfile.Catalog{Keys: map[string][]string{}, Values: map[string]string{}}
		p := &fileParser{Reader: &yamlfile.Reader{File: "all.yaml", Catalog: c}, spec: &Spec{}}
		p.document(p.Parse([]byte(text)))
		for keyPath, keys := range c.Keys {
			for _, key := range keys {
				place := strings.TrimPrefix(keyPath+"."+key, ".")
				name := documentedAs(index.ReplaceAllString(keyPath, "[]"), key)
				out[name] = cmp.Or(out[name], c.Values[place])
			}
		}
	}
	// For a key that also accepts a scalar, the mapping is only one of its forms.
	return out
}

var index = regexp.MustCompile(`\[\d+\]`)

// documentedAs returns the row for a key of a mapping. Keys that several mappings share have one row.
func documentedAs(mapping, key string) string {
	mapping = strings.TrimPrefix(strings.TrimPrefix(mapping, "routes[]."), "undo.")
	isCall := mapping == "routes[]" || mapping == "undo"
	switch {
	case (isCall || mapping == "poll" || mapping == "lookup" || mapping == "abort") && slices.Contains(callKeys, key):
		return "request." + key
	case mapping == "", isCall && (key == "lookup" || key == "find" || key == "abort" || slices.Contains(resultKeys, key)):
		return key
	}
	return mapping + "." + key
}

// row is a row of the reference table.
type row struct{ value, meaning string }

func TestReference_ListsEveryKey(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(reference)
	require.NoError(t, err)
	head, rest, ok := strings.Cut(string(text), keysStartMarker)
	require.True(t, ok)
	table, tail, ok := strings.Cut(rest, keysEndMarker)
	require.True(t, ok)
	rows := map[string]row{}
	for _, line := range strings.Split(table, "\n") {
		cells := strings.Split(line, " | ")
		if len(cells) == 3 && strings.HasPrefix(line, "| `") {
			rows[strings.Trim(cells[0], "|` ")] = row{cells[1], strings.TrimSuffix(cells[2], " |")}
		}
	}
	keys := parserKeys()
	if *update {
		require.NoError(t, os.WriteFile(reference, []byte(head+keysStartMarker+tableOf(keys, rows)+keysEndMarker+tail), 0o600))
		return
	}
	require.Equal(t, slices.Sorted(maps.Keys(keys)), slices.Sorted(maps.Keys(rows)),
		"update the table with: go test ./internal/destinations/config -run Reference -update")
	for key, value := range keys {
		require.NotEmpty(t, rows[key].meaning, "%s has no description in %s", key, reference)
		if value != "" {
			require.Equal(t, value, rows[key].value, key)
		}
		require.NotEmpty(t, rows[key].value, "%s has no type in %s", key, reference)
	}
}

func tableOf(keys map[string]string, rows map[string]row) string {
	var b strings.Builder
	b.WriteString("| Key | Value | Meaning |\n|---|---|---|\n")
	for _, key := range slices.SortedFunc(maps.Keys(keys), byTree) {
		r := rows[key]
		if keys[key] != "" {
			r.value = keys[key]
		}
		b.WriteString("| `" + key + "` | " + r.value + " | " + r.meaning + " |\n")
	}
	return b.String()
}

// byTree sorts keys by parent mapping and then by name, with top-level keys first.
func byTree(a, b string) int {
	rank := func(key string) string {
		mapping := ""
		if i := strings.LastIndexByte(key, '.'); i >= 0 {
			mapping = key[:i]
		}
		return mapping + "\x00" + key
	}
	return strings.Compare(rank(a), rank(b))
}
