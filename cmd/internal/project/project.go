// Package project writes the files of a user's project. It never overwrites a file, and appends only to a .gitignore.
//
// A project is deployed either as one program or as separate services; see [Layout]. Both use the same names for the
// deployment script, the secrets, the volumes and the service that runs commands, so that advice fits either one.
//
// The one program's image is built from Ebb's Go module, and not from a published image. One go.mod thus selects the
// engine in the program and the ebb command that migrates its database. The same Dockerfile serves a project with and
// without handlers, so adding the first handler changes no file.
//
// A new project has no source, because an example that only `ebb up` can run would be a problem in
// every other deployment.
package project

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

// EchoDestination returns a destination file that calls no API. on is YAML.
func EchoDestination(name, aggregate, on string) []byte {
	return fmt.Appendf(nil, `# A trial: Ebb itself answers this host, with the request's body. Give your own API a destination with
# another name, so that Ebb reports the events that it has missed; see docs/reference/destination-files.md.
destination: %s
aggregate: %s
on: %s
base_url: http://%s
idempotent: true # the API applies each Idempotency-Key only once, and keeps it for 24 hours
# If your API reads the key from another header, name it, or a retry can take effect twice:
# headers: { PayPal-Request-Id: "{{ key }}" }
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
`, name, aggregate, on, httpcall.EchoHost)
}

// File is a file to create.
type File struct {
	Path string
	Text []byte
}

// mode makes scripts executable, because embedded files have no permissions.
func (f File) mode() fs.FileMode {
	if bytes.HasPrefix(f.Text, []byte("#!")) {
		return 0o755
	}
	return 0o644
}

// Create writes the files and their directories. If one exists, it writes none.
//
// The files hold no secrets, and containers read them as other users, so Create ignores the umask.
func Create(files []File) error {
	for _, f := range files {
		if _, err := os.Lstat(f.Path); err == nil {
			return cmderr.Usage(fmt.Errorf("%s already exists; nothing was changed", f.Path))
		}
	}
	for _, f := range files {
		if err := makeReadableDir(filepath.Dir(f.Path)); err != nil {
			return err
		}
		out, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode())
		if err != nil {
			return err
		}
		_, err = out.Write(f.Text)
		if err := errors.Join(err, out.Chmod(f.mode()), out.Close()); err != nil {
			return err
		}
	}
	return nil
}

// makeReadableDir creates a directory and its parents. It leaves the permissions of existing ones unchanged.
func makeReadableDir(dir string) error {
	_, err := os.Stat(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeReadableDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}

// WithModeline prepends the comment that selects a JSON Schema, if the file's project has the schema.
func WithModeline(f File, kind string) File {
	if _, err := os.Stat(filepath.Join(filepath.Dir(f.Path), "..", jsonschema.Dir, kind+".json")); err == nil {
		f.Text = append([]byte(jsonschema.Modeline(kind)), f.Text...)
	}
	return f
}

// exists reports whether dir has a file or directory of that name.
func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}

// embeddedFiles returns the files of fsys that are at or below root. In their paths, target takes the place of root.
func embeddedFiles(fsys fs.FS, root, target string) (files []File, err error) {
	err = fs.WalkDir(fsys, root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return nil
		}
		relative, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		text, err := fs.ReadFile(fsys, path)
		files = append(files, File{filepath.Join(target, relative), text})
		return err
	})
	return files, err
}
