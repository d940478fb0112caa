// Package project writes the files of a user's project. It never overwrites a file.
package project

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/ops/apply"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

// template holds the files of a new project.
//
//go:embed all:template
var template embed.FS

// Init creates a project with one source and one destination in dir, and returns the paths of its
// files.
func Init(dir string) ([]string, error) {
	files, err := embeddedFiles(template, "template", dir)
	if err != nil {
		return nil, err
	}
	schemaFiles, err := embeddedFiles(jsonschema.Files, ".", filepath.Join(dir, jsonschema.Dir))
	if err != nil {
		return nil, err
	}
	echo := append([]byte(jsonschema.Modeline("destination")), EchoDestination("echo", "example", "example.created")...)
	files = slices.Concat([]File{{filepath.Join(dir, apply.DestinationDir, "echo.yaml"), echo}}, files, schemaFiles)
	if err := Create(files); err != nil {
		return nil, err
	}
	paths := make([]string, len(files))
	for i, f := range files {
		paths[i] = f.Path
	}
	return paths, nil
}

// EchoDestination returns a destination file that calls the simulator. on is YAML.
func EchoDestination(name, aggregate, on string) []byte {
	return fmt.Appendf(nil, `# Sends each event to the simulator of "ebb up", which echoes it. Replace base_url, request, result
# and undo with your own API; see docs/reference/destination-files.md.
destination: %s
aggregate: %s
on: %s
base_url: "${env:SIMULATOR_URL}"
idempotent: true # the API ignores a repeated Idempotency-Key
request:
  method: POST
  url: /echo
  body: { id: "{{ meta.aggregateId }}", type: "{{ meta.eventType }}" }
result: # the first match wins; a response that matches no rule parks the step
  - succeeded: response.id == request.id
undo:
  method: POST
  url: /echo
  body: { undo: "{{ response.id }}" }
  result:
    - succeeded: has(response.undo)
`, name, aggregate, on)
}

// File is a file to create.
type File struct {
	Path string
	Text []byte
}

// Create writes the files and their directories. If one exists, it writes none.
func Create(files []File) error {
	for _, f := range files {
		if _, err := os.Lstat(f.Path); err == nil {
			return cmderr.Usage(fmt.Errorf("%s already exists; nothing was changed", f.Path))
		}
	}
	for _, f := range files {
		if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
			return err
		}
		out, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		_, err = out.Write(f.Text)
		if err := errors.Join(err, out.Close()); err != nil {
			return err
		}
	}
	return nil
}

// WithModeline prepends the comment that selects a JSON Schema, if the file's project has the schema.
func WithModeline(f File, kind string) File {
	if _, err := os.Stat(filepath.Join(filepath.Dir(f.Path), "..", jsonschema.Dir, kind+".json")); err == nil {
		f.Text = append([]byte(jsonschema.Modeline(kind)), f.Text...)
	}
	return f
}

// embeddedFiles returns the files below root in fsys, with paths below dir.
func embeddedFiles(fsys fs.FS, root, dir string) (files []File, err error) {
	fsys, err = fs.Sub(fsys, root)
	if err != nil {
		return nil, err
	}
	err = fs.WalkDir(fsys, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return nil
		}
		text, err := fs.ReadFile(fsys, path)
		files = append(files, File{filepath.Join(dir, path), text})
		return err
	})
	return files, err
}
