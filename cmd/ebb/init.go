package main

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

// project holds the files of a new project.
//
//go:embed all:project
var project embed.FS

type initCmd struct {
	Dir string `arg:"" help:"Directory of the new project. Existing files are never overwritten."`
}

func (initCmd) Help() string {
	return `Creates an example source with an outbox table in the embedded database, and a destination that calls the simulator. Run
"ebb up" in the directory, then follow its README.md.

Example:

  ebb init shop`
}

func (c *initCmd) Run(e *env) error {
	files, err := embeddedFiles(project, "project", c.Dir)
	if err != nil {
		return err
	}
	schemas, err := embeddedFiles(jsonschema.Files, ".", filepath.Join(c.Dir, jsonschema.Dir))
	if err != nil {
		return err
	}
	echo := append([]byte(jsonschema.Modeline("destination")), echoDestination("echo", "example", "example.created")...)
	files = slices.Concat([]newFile{{filepath.Join(c.Dir, "consumers", "echo.yaml"), echo}}, files, schemas)
	if err := createFiles(files); err != nil {
		return err
	}
	paths := make([]string, len(files))
	for i, f := range files {
		paths[i] = f.path
	}
	return printList(e, paths, func(w io.Writer, paths []string) {
		fmt.Fprintf(w, "wrote %s\nnext: run `ebb up` in %s\n", strings.Join(paths, "\nwrote "), c.Dir)
	})
}

// echoDestination returns a destination file that calls the simulator. on is YAML.
func echoDestination(name, aggregate, on string) []byte {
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

type newFile struct {
	path string
	text []byte
}

// createFiles writes the files and their directories. If one exists, it writes none.
func createFiles(files []newFile) error {
	for _, f := range files {
		if _, err := os.Lstat(f.path); err == nil {
			return cmderr.Usage(fmt.Errorf("%s already exists; nothing was changed", f.path))
		}
	}
	for _, f := range files {
		if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
			return err
		}
		out, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}
		_, err = out.Write(f.text)
		if err := errors.Join(err, out.Close()); err != nil {
			return err
		}
	}
	return nil
}

// withModeline prepends the comment that selects a JSON Schema, if the file's project has the schema.
func withModeline(f newFile, kind string) newFile {
	if _, err := os.Stat(filepath.Join(filepath.Dir(f.path), "..", jsonschema.Dir, kind+".json")); err == nil {
		f.text = append([]byte(jsonschema.Modeline(kind)), f.text...)
	}
	return f
}

// embeddedFiles returns the files below root in fsys, with paths below dir.
func embeddedFiles(fsys fs.FS, root, dir string) (files []newFile, err error) {
	if fsys, err = fs.Sub(fsys, root); err != nil {
		return nil, err
	}
	err = fs.WalkDir(fsys, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(fsys, path)
		files = append(files, newFile{filepath.Join(dir, path), text})
		return err
	})
	return files, err
}
