// Package catalog holds the ready-made destination files of `ebb destination add`.
//
// A template is NAME.yaml with its test cases in NAME.test.yaml. The first line of NAME.yaml is a
// comment that summarizes it. To add a template, save both files in this directory.
package catalog

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/keyring"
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

// Options adapts a template. Zero values keep the template's own.
type Options struct {
	// Name is the name of the destination and its files. It does not apply to dependencies.
	Name       string
	Aggregate  string
	EventTypes []string
	// Existing lists the destinations that are already defined.
	Existing []string
}

// ErrUnknown indicates that there is no template with the given name.
var ErrUnknown = errors.New("unknown template")

// Select returns the named template, preceded by the templates of the upstream destinations that
// it needs and that do not exist yet.
func (c Catalog) Select(name string, o Options) ([]Template, error) {
	i := slices.IndexFunc(c, func(t Template) bool { return t.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("%w %q", ErrUnknown, name)
	}
	t, err := c[i].adapt(o)
	if err != nil {
		return nil, err
	}
	var out []Template
	o.Name = ""
	o.Existing = slices.Clone(o.Existing)
	for _, upstream := range c {
		if !slices.Contains(t.Spec.Rules.After, upstream.Spec.Name) || slices.Contains(o.Existing, upstream.Spec.Name) {
			continue
		}
		more, err := c.Select(upstream.Name, o)
		if err != nil {
			return nil, err
		}
		for _, added := range more {
			out = append(out, added)
			o.Existing = append(o.Existing, added.Spec.Name)
		}
	}
	if slices.Contains(o.Existing, t.Spec.Name) {
		return nil, fmt.Errorf("destination %s already exists", t.Spec.Name)
	}
	return append(out, t), nil
}

// adapt edits the template's text, which preserves its comments.
func (t Template) adapt(o Options) (_ Template, err error) {
	text := string(t.Spec.Source)
	if len(o.EventTypes) > 0 {
		text = setKey(text, "on", "["+strings.Join(quote(o.EventTypes...), ", ")+"]")
	}
	if o.Aggregate != "" {
		text = setKey(text, "aggregate", quote(o.Aggregate)[0])
	}
	if o.Name != "" {
		t.Name = o.Name
		text = setKey(text, "destination", quote(o.Name)[0])
	}
	t.Spec, err = config.Parse(t.Name+".yaml", []byte(text))
	return t, err
}

// setKey replaces the line of a top-level key, or inserts one before "on".
func setKey(text, key, value string) string {
	line := key + ": " + value
	if old := regexp.MustCompile(`(?m)^` + key + `:.*$`); old.MatchString(text) {
		return old.ReplaceAllLiteralString(text, line)
	}
	return strings.Replace(text, "\non:", "\n"+line+"\non:", 1)
}

func quote(values ...string) []string {
	out := make([]string, len(values))
	for i, v := range values {
		text, _ := json.Marshal(v) // a string always encodes
		out[i] = string(text)
	}
	return out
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
