package project

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	texttemplate "text/template"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// handlersDir is the directory of a project's Go code.
const handlersDir = "handlers"

// handlerTemplates holds the files of a handler. Their suffix keeps Go from treating a directory as a
// package, or as a module, which could not be embedded.
//
//go:embed handler
var handlerTemplates embed.FS

// Handler describes the Go code that serves one destination. It is a package of the project's one program, or a
// module of its own beside the separate services.
type Handler struct {
	// Name is the name of the destination.
	Name string
	// Aggregate and EventTypes select the destination's events.
	Aggregate  string
	EventTypes []string
	// Source is the source of that aggregate. If it is nil, the handler gets no flow.
	Source *sources.Spec
	// OtherHandlers names the Go destinations that the project already has.
	OtherHandlers []string
	// Layout is the layout of the project.
	Layout Layout
	// Module and Image are where a module of its own gets Ebb's source and its base image.
	Module Module
	Image  string
}

// reservedNames cannot name a handler's package, because the go command or the program's main.go uses them.
var reservedNames = []string{
	"documentation", "init", "internal", "main", "testdata", "vendor",
	"client", "consumers", "context", "ctx", "ebb", "err", "error", "log", "nil", "os", "run", "signal", "stop", "syscall",
}

// Package returns the name of the handler's Go package.
func (h Handler) Package() string {
	if h.Layout.Separate {
		return "main"
	}
	name := strings.Join(h.words(), "")
	if !token.IsIdentifier(name) || slices.Contains(reservedNames, name) {
		return "handler" + name
	}
	return name
}

// Dir returns the directory of the handler's package, relative to the project.
func (h Handler) Dir() string {
	if h.Layout.Separate {
		return path.Join(handlersDir, h.Name)
	}
	return path.Join(handlersDir, h.Package())
}

// ProgramDir returns the directory of the program that serves the handler, relative to the project.
func (h Handler) ProgramDir() string {
	if h.Layout.Separate {
		return h.Dir()
	}
	return handlersDir
}

// MainFile returns the path of that program's main.go, relative to the project.
func (h Handler) MainFile() string { return path.Join(h.ProgramDir(), "main.go") }

// Registration returns the statement that adds the handler to the project's one program.
func (h Handler) Registration() string {
	return fmt.Sprintf("consumers.Add(client, %q, %s.Handler{})", h.Name, h.Package())
}

// SecretsDir returns the directory of a separate handler's secret files, relative to the project.
func (h Handler) SecretsDir() string { return path.Join(secretsDir, h.Dir()) }

// Service returns the name of a separate handler's Compose service. The prefix keeps it apart from Ebb's own
// services, and it is valid in an image name.
func (h Handler) Service() string { return "handler-" + strings.Join(h.words(), "-") }

func (h Handler) words() []string {
	return strings.FieldsFunc(strings.ToLower(h.Name), func(r rune) bool { return r == '-' || r == '_' })
}

// Files returns the code, the destination file and a flow for the project in dir, which need not exist yet.
// It returns a usage error if the destination would be invalid.
func (h Handler) Files(dir string) ([]File, error) {
	destination, err := h.destinationFile(dir)
	if err != nil {
		return nil, err
	}
	files, err := renderTemplates("handler/package", filepath.Join(dir, h.Dir()), h)
	if err != nil {
		return nil, err
	}
	program, err := h.programFiles(dir)
	if err != nil {
		return nil, err
	}
	files = append(files, program...)
	if h.Source != nil {
		files = append(files, File{Path: filepath.Join(dir, h.FlowPath()), Text: h.flow()})
	}
	return h.Layout.withModelines(append(files, destination)), nil
}

// programFiles returns the program that serves the handler, or nothing if the project already has its one program.
func (h Handler) programFiles(dir string) (files []File, err error) {
	target := filepath.Join(dir, h.ProgramDir())
	if !h.Layout.Separate {
		entries, _ := os.ReadDir(target) // Create reports a directory that cannot be used
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return path.Ext(e.Name()) == ".go" }) {
			return nil, nil
		}
		return renderTemplates("handler/program", target, h)
	}
	h.Module, err = h.Module.relativeTo(target)
	if err != nil {
		return nil, err
	}
	files, err = renderTemplates("handler/module", target, h)
	secrets := File{Path: filepath.Join(dir, h.SecretsDir(), ".gitkeep")} // or Docker would create the directory as root
	return append(files, secrets), err
}

// renderTemplates is like embeddedFiles for handlerTemplates, but executes each file with data, and removes its suffix.
func renderTemplates(root, target string, data any) ([]File, error) {
	files, err := embeddedFiles(handlerTemplates, root, target)
	if err != nil {
		return nil, err
	}
	for i, f := range files {
		parsed, err := texttemplate.New(f.Path).Parse(string(f.Text))
		if err != nil {
			return nil, err
		}
		var text bytes.Buffer
		if err := parsed.Execute(&text, data); err != nil {
			return nil, err
		}
		files[i] = File{Path: strings.TrimSuffix(f.Path, ".tmpl"), Text: text.Bytes()}
	}
	return files, nil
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
	text := fmt.Appendf(nil, `# Served by the Go code in %s. Events wait while its program is not running.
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
