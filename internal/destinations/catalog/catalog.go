// Package catalog holds the ready-made destination files of `ebb destination add`.
//
// A template is NAME.yaml with its test cases in NAME.test.yaml. The first line of NAME.yaml is a
// comment that summarizes it. To add a template, save both files in this directory.
//
// A template with `on: OrderCreated` runs on the source's create event by default. Any other event
// type is a placeholder that the user must replace. If a template runs on a later event than the
// destination that it depends on, its lines `pivot: false` and `on_rejected: compensate` become
// `pivot: event` and `on_rejected: park`.
//
// A template rejects only what the vendor declines. An error in credentials or configuration must
// never start compensation.
package catalog

import (
	"embed"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// Files holds the templates and their test files.
//
//go:embed *.yaml
var Files embed.FS

// Template is a destination file with its test cases.
type Template struct {
	// Name is the file name without its extension.
	Name    string `json:"name"`
	Summary string `json:"summary"`
	// Spec is the parsed destination file, and Tests is the content of its test file.
	Spec  *config.Spec `json:"-"`
	Tests []byte       `json:"-"`
}

// Catalog is a list of templates, sorted by file name.
type Catalog []Template

// Load parses the templates in fsys.
func Load(fsys fs.FS) (Catalog, error) {
	paths, err := fs.Glob(fsys, "*.yaml")
	if err != nil {
		return nil, err
	}
	var out Catalog
	for _, path := range slices.DeleteFunc(paths, config.IsTestFile) {
		text, err := fs.ReadFile(fsys, path)
		if err != nil {
			return nil, err
		}
		first, _, _ := strings.Cut(string(text), "\n")
		t := Template{Name: strings.TrimSuffix(path, ".yaml"), Summary: strings.TrimPrefix(first, "# ")}
		t.Spec, err = config.Parse(path, text)
		if err != nil {
			return nil, err
		}
		t.Tests, err = fs.ReadFile(fsys, t.Name+".test.yaml")
		if err != nil {
			return nil, err
		}
		out = append(out, t)
	}
	return out, nil
}

var envReference = regexp.MustCompile(`(?m)^\s*#.*$|\s#.*$|\$\{env:(\w+)\}`)

// Variables returns the environment variables that the templates need: those they refer to, in
// order, and the encryption key if they redact fields.
func Variables(templates []Template) []string {
	var names []string
	for _, t := range templates {
		for _, match := range envReference.FindAllSubmatch(t.Spec.Source, -1) {
			if name := string(match[1]); name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	if slices.ContainsFunc(templates, func(t Template) bool { return !t.Spec.Redact.IsZero() }) {
		names = append(names, keyring.Env)
	}
	return names
}
