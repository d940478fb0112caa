package config_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// Not parallel: it measures the allocations of the process.
func TestParse_BoundsMemory(t *testing.T) {
	const head = "destination: a\non: B\nbase_url: http://a\nidempotent: true\nundo: none\n" +
		"result: [ { succeeded: status == 200 } ]\nrequest:\n url: /a\n body:\n  "
	rep := strings.Repeat
	each := func(n int, part func(i int) string) (out string) {
		for i := range n {
			out += part(i)
		}
		return out
	}
	for name, c := range map[string]struct{ body, problem string }{
		"flow sequences":          {rep("[", 20000) + rep("]", 20000), "nested"},
		"unclosed":                {rep("[", 60000), "nested"},
		"flow mappings":           {rep("{a: ", 12000) + rep("}", 12000), "nested"},
		"flow pairs":              {rep("[a: ", 12000) + rep("]", 12000), "nested"},
		"block sequences":         {rep("- ", 30000) + "a", "nested"},
		"block sequences in flow": {"[" + rep("- ", 30000) + "a]", "tokens"},
		"block mappings":          {each(300, func(i int) string { return rep(" ", i) + "a:\n  " }), "nested"},
		"inline mappings":         {rep("a: ", 20000), "nested"},
		"explicit keys":           {rep("? ", 30000), "must be a string"},
		"anchors":                 {rep("&a ", 20000), "tokens"},
		"tags":                    {rep("!a ", 20000), "tokens"},
		"documents":               {rep("a\n---\n", 10000), "tokens"},
		"blank lines":             {"|\n   a" + rep("\n", 20000), "blank lines"},
		"carriage returns":        {"|\n   a" + rep("\r", 20000), "blank lines"},
		"long block scalar":       {"|\n   " + rep("a", 60000) + rep("\n", 33), ""},
		"siblings":                {rep("a:\n  ", 12000), "tokens"},
		"long key":                {rep("k", 50000) + ": [" + rep("1,", 1900) + "1]", "longer"},
		"at all limits":           {rep("{"+rep("k", 256)+": ", 29) + "[" + rep("1,", 1900) + "1]" + rep("}", 29), ""},
		"nested aliases": {"- &a0 x\n" + each(30, func(i int) string {
			return fmt.Sprintf("  - &a%d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
		}), "aliases"},
		"aliased text":          {`[&a "` + rep("x", 45000) + `"` + rep(", *a", 1000) + "]", "aliases"},
		"unclosed placeholders": {`"` + rep("{{", 30000) + `"`, "without }}"},
		"unknown variables":     {`"` + rep("{{x}}", 12000) + `"`, "not defined"},
		"long expression":       {`"{{ event` + rep(".a", 25000) + ` }}"`, "longer"},
		"nested filters":        {"a\nredact: { body: '$" + rep("[?$", 30) + rep("]", 30) + "' }", "too complex"},
		"unions":                {"a\nredact: { body: '$" + rep("[*,*,*,*]", 30) + "' }", "too complex"},
		"long path":             {"a\nredact: { body: '$" + rep("[?$", 15000) + rep("]", 15000) + "' }", "longer"},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := config.Parse("a.yaml", []byte(head+c.body))
			runtime.ReadMemStats(&after)
			require.Less(t, int(after.TotalAlloc-before.TotalAlloc)>>20, 40, "MiB allocated")
			if c.problem == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.problem)
			}
		})
	}
}
