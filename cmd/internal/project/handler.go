package project

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	texttemplate "text/template"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

// handlerTemplates holds the files of a handler's module. Their suffix keeps Go from treating the
// directory as a module, which could not be embedded.
//
//go:embed handler/*.tmpl
var handlerTemplates embed.FS

// Handler describes a Go module that serves one destination.
type Handler struct {
	// Name is the name of the destination and of the module's directory.
	Name string
	// Aggregate and EventTypes select the destination's events.
	Aggregate  string
	EventTypes []string
	// Source is the source of that aggregate. If it is nil, the handler gets no flow.
	Source *sources.Spec
	// OtherHandlers names the Go destinations that the project already has.
	OtherHandlers []string
	// Clone is the path of a clone of Ebb to build against. If it is empty, the module requires Version.
	Clone string
	// Version is a published version of Ebb's module, such as v0.3.0.
	Version string
	// Image is the Ebb image on which the handler's image is based.
	Image string
}

// Dir returns the module's directory, relative to the project.
func (h Handler) Dir() string { return path.Join("handlers", h.Name) }

// SecretsDir returns the directory of the handler's secret files, relative to the project.
func (h Handler) SecretsDir() string { return path.Join(secretsDir, h.Dir()) }

// Service returns the name of the handler's Compose service. The prefix keeps it apart from Ebb's own
// services, and it is valid in an image name.
func (h Handler) Service() string {
	words := strings.FieldsFunc(strings.ToLower(h.Name), func(r rune) bool { return r == '-' || r == '_' })
	return "handler-" + strings.Join(words, "-")
}

// Files returns the module, the destination file and a flow for the project in dir, which need not exist yet.
// It returns a usage error if the destination would be invalid.
func (h Handler) Files(dir string) ([]File, error) {
	destination, err := h.destinationFile(dir)
	if err != nil {
		return nil, err
	}
	module := filepath.Join(dir, h.Dir())
	if h.Clone != "" {
		h.Clone, err = relativePath(module, h.Clone)
		if err != nil {
			return nil, err
		}
	}
	templates, err := texttemplate.ParseFS(handlerTemplates, "handler/*.tmpl")
	if err != nil {
		return nil, err
	}
	entries, err := handlerTemplates.ReadDir("handler")
	if err != nil {
		return nil, err
	}
	var files []File
	for _, entry := range entries {
		var text bytes.Buffer
		if err := templates.ExecuteTemplate(&text, entry.Name(), h); err != nil {
			return nil, err
		}
		files = append(files, File{Path: filepath.Join(module, strings.TrimSuffix(entry.Name(), ".tmpl")), Text: text.Bytes()})
	}
	if h.Source != nil {
		files = append(files, File{Path: filepath.Join(dir, h.FlowPath()), Text: h.flow()})
	}
	secrets := File{Path: filepath.Join(dir, h.SecretsDir(), ".gitkeep")} // or Docker would create the directory as root
	return append(files, destination, secrets), nil
}

// parksRejections is added to the file of a handler for a later event, which must say what a rejection does.
const parksRejections = `# A rejected call waits for an operator, as a refund must. Use compensate to undo this event instead,
# or ignore to continue without the call.
on_rejected: park
`

func (h Handler) destinationFile(dir string) (File, error) {
	on, err := json.Marshal(h.EventTypes)
	if err != nil {
		return File{}, err
	}
	text := fmt.Appendf([]byte(jsonschema.Modeline("destination")), `# Served by the program in %s. Events wait while it is not running.
destination: %q
aggregate: %q
on: %s
handler: go
# Set this to true only if the external system deduplicates by call.IdempotencyKey. Ebb then retries a
# call that may have taken effect, instead of waiting for an operator.
idempotent: false
`, h.Dir(), h.Name, h.Aggregate, on)
	if h.Source != nil && len(destinations.FollowingEvents(h.Source, h.EventTypes)) > 0 {
		text = append(text, parksRejections...)
	}
	file := File{Path: filepath.Join(dir, apply.DestinationDir, h.Name+".yaml"), Text: text}
	if err := h.check(file); err != nil {
		return File{}, cmderr.Usage(fmt.Errorf("the handler's destination would be invalid, so nothing was written: %w", err))
	}
	return file, nil
}

// check validates the handler's destination file, and checks that its source declares what it needs.
func (h Handler) check(file File) error {
	spec, err := config.Parse(file.Path, file.Text)
	if err != nil {
		return err
	}
	if h.Source == nil {
		return nil
	}
	return yamlfile.AsError(destinations.CheckLifecycle(h.Source, []*config.Spec{spec}))
}

// relativePath returns the path from dir to target, in the form that go.mod requires. Unlike an
// absolute path, it also works for teammates who have the same layout.
func relativePath(dir, target string) (string, error) {
	dir, err := resolvePath(dir)
	if err != nil {
		return "", err
	}
	target, err = resolvePath(target)
	if err != nil {
		return "", err
	}
	relative, err := filepath.Rel(dir, target)
	if err != nil {
		return "", err
	}
	if !strings.HasPrefix(relative, "../") {
		relative = "./" + relative
	}
	return relative, nil
}

// resolvePath returns the absolute form of a path without symbolic links. The path need not exist.
func resolvePath(name string) (string, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return resolved, err
	}
	parent, err := resolvePath(filepath.Dir(name))
	if err != nil {
		return "", err
	}
	return filepath.Join(parent, filepath.Base(name)), nil
}

var ebbModule = regexp.MustCompile(`(?m)^module github\.com/ebbline/ebb\s*$`)

// IsClone reports whether dir is the root of a clone of Ebb.
func IsClone(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && ebbModule.Match(text)
}
