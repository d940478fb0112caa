package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

func file(name, on, extra string) string {
	return "destination: " + name + "\non: " + on + "\nbase_url: http://h\nidempotent: true\n" + extra +
		"\nrequest: { method: POST, url: /a }\nresult: [ { succeeded: status == 200 } ]\nundo: none\n"
}

func load(t *testing.T, files map[string]string) error {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	specs, err := parseDir(t, dir)
	if err == nil {
		require.Len(t, specs, len(files))
	}
	return err
}

func TestCheckSet(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		files map[string]string
		want  []string
	}{
		"good": {map[string]string{"a.yaml": file("a", "E", ""), "b.yml": file("b", "E", "after: a")}, nil},
		"unknown name": {
			map[string]string{"a.yaml": file("inventory", "E", ""), "b.yaml": file("b", "E", "after: [inventry]")},
			[]string{`b.yaml:5:9: after refers to unknown destination "inventry" (did you mean "inventory"?)`},
		},
		"unknown from": {
			map[string]string{"a.yaml": file("a", "E", "when: has(from.bb.x)")},
			[]string{`a.yaml:5:11: from refers to unknown destination "bb" (allowed: a)`},
		},
		"each reads the other's earlier events": {
			map[string]string{"a.yaml": file("a", "E", "when: has(from.b.x)"), "b.yaml": file("b", "F", "after: a")}, nil,
		},
		"cycle in two events": {
			map[string]string{"a.yaml": file("a", "[E, F]", "after: b"), "b.yaml": file("b", "[E, F]", "after: a")},
			[]string{`dependency cycle: a after b after a`},
		},
		"cycle": {
			map[string]string{
				"a.yaml": file("a", "E", "after: [c]"), "b.yaml": file("b", "E", "when: has(from.a.x)"),
				"c.yaml": file("c", "E", "after: [b]"), "d.yaml": file("d", "E", "after: [a]"),
			},
			[]string{`a.yaml:5:9: dependency cycle: a after c after b after a (remove one of these dependencies)`},
		},
		"same name": {
			map[string]string{"a.yaml": file("a", "E", ""), "b.yaml": file("a", "E", "")},
			[]string{`b.yaml:1:1: destination "a" is defined twice (first defined in `},
		},
		"problems in several files": {
			map[string]string{"a.yaml": file("a", "E", "afer: b"), "b.yaml": file("b", "E", "after: x")},
			[]string{`a.yaml:5:1: unknown key "afer" (did you mean "after"?)`, `b.yaml:5:8: after refers to unknown destination "x"`},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := load(t, c.files)
			if c.want == nil {
				require.NoError(t, err)
				return
			}
			found := problems(t, err)
			require.Len(t, found, len(c.want), err.Error())
			for _, want := range c.want {
				require.ErrorContains(t, err, want)
			}
		})
	}
}

func parseDir(t *testing.T, dir string) ([]*config.Spec, error) {
	t.Helper()
	files, err := yamlfile.ReadDir(dir)
	require.NoError(t, err)
	return config.ParseSet(files)
}
