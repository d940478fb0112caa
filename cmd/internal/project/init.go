package project

import (
	"bytes"
	"crypto/rand"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/deploy"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

// LocalImage is the image that `make image` builds. The templates use this name.
const LocalImage = "ebb:local"

// settingsFile is the file from which Compose reads variables.
const settingsFile = ".env"

var (
	//go:embed all:template
	template embed.FS
	//go:embed example
	example embed.FS
)

// InitOptions configures [Init].
type InitOptions struct {
	// Image is the name and tag of Ebb's container image.
	Image string
	// Example adds a source and a destination for `ebb up`, and a flow for `ebb test`.
	Example bool
	// Handler, if not empty, names a Go handler that also receives the example's events. The flow then lists its calls.
	Handler string
}

// Initialized is the result of [Init]. It omits the files that were already up to date.
type Initialized struct {
	Written []string `json:"written"`
	// Kept lists the existing files that differ from those of a new project.
	Kept []string `json:"kept"`
	// Warnings names the secrets that other users can read, or that Ebb's containers may be unable to read.
	Warnings []string `json:"warnings,omitempty"`
}

// Init writes the missing files of a project in dir, and hides its secrets from other users. It returns a
// usage error, and changes nothing, if dir is not a project yet and has deployment files of its own.
func Init(dir string, opts InitOptions) (Initialized, error) {
	files, err := projectFiles(dir, opts)
	if err != nil {
		return Initialized{}, err
	}
	result := Initialized{Written: []string{}, Kept: []string{}}
	var missing []File
	for _, f := range files {
		text, err := os.ReadFile(f.Path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			missing = append(missing, f)
			result.Written = append(result.Written, f.Path)
		case err != nil:
			return Initialized{}, err
		case !bytes.Equal(text, f.Text):
			result.Kept = append(result.Kept, f.Path)
		}
	}
	if err := checkForeignFiles(dir, result.Kept); err != nil {
		return Initialized{}, err
	}
	if err := Create(missing); err != nil {
		return Initialized{}, err
	}
	result.Warnings, err = protectSecrets(filepath.Join(dir, secretsDir))
	if err != nil {
		return Initialized{}, err
	}
	settings := filepath.Join(dir, settingsFile)
	written, err := writeSettings(settings)
	if written {
		result.Written = append(result.Written, settings)
	}
	return result, err
}

// checkForeignFiles returns an error if the files of another application would take the place of a new
// project's deployment.
func checkForeignFiles(dir string, kept []string) error {
	if _, err := os.Stat(filepath.Join(dir, apply.SourceDir)); err == nil {
		return nil
	}
	for _, name := range []string{settingsFile, "compose.yaml", "compose.yml", "docker-compose.yaml"} {
		kept = append(kept, filepath.Join(dir, name))
	}
	for _, path := range kept {
		if path == filepath.Join(dir, "README.md") || path == filepath.Join(dir, ".gitignore") {
			continue
		}
		if _, err := os.Stat(path); err == nil {
			return cmderr.Usage(fmt.Errorf("%s already exists, so nothing was written; give the project its own directory, such as %s",
				path, filepath.Join(dir, "ebb")))
		}
	}
	return nil
}

// writeSettings writes the Compose stack's settings with new passwords, unless the file exists. It reports
// whether it did.
func writeSettings(path string) (written bool, err error) {
	if _, err := os.Lstat(path); err == nil {
		return false, nil
	}
	text := []byte(`# Settings of docker-compose.yml. Back up this file, and keep it out of Git. It can also override the images
# and ports in ` + deploy.ComposeFile + `, as in CONSOLE_PORT=9000.

# These cannot change after the first start. The namespace is optional.
EBB_NAMESPACE=
`)
	for _, name := range []string{"POSTGRES", "EBB_DB", "PIPELINE_DB", "CONSOLE_DB", "CDC_DB", "REGISTRY_DB", "GRAFANA"} {
		text = fmt.Appendf(text, "%s_PASSWORD=%s\n", name, rand.Text())
	}
	err = os.WriteFile(path, text, 0o600)
	return err == nil, err
}

func projectFiles(dir string, opts InitOptions) ([]File, error) {
	files, err := embeddedFiles(template, "template", dir)
	if err != nil {
		return nil, err
	}
	// Without these directories, `ebb up` would run the sample, and Docker would create them as root.
	files = append(files,
		File{Path: filepath.Join(dir, apply.SourceDir, ".gitkeep")},
		File{Path: filepath.Join(dir, apply.DestinationDir, ".gitkeep")},
		File{Path: filepath.Join(dir, secretsDir, "sources", ".gitkeep")},
		File{Path: filepath.Join(dir, secretsDir, "destinations", ".gitkeep")},
		File{Path: filepath.Join(dir, secretsDir, ".gitignore"), Text: []byte("*\n!*/\n!.gitignore\n!.gitkeep\n")},
	)
	for _, tree := range []struct {
		files    fs.FS
		from, to string
	}{
		{deploy.Chart, deploy.ChartDir, "."},
		{deploy.Files, ".", deploy.Dir},
		{jsonschema.Files, ".", jsonschema.Dir},
	} {
		copies, err := embeddedFiles(tree.files, tree.from, filepath.Join(dir, tree.to))
		if err != nil {
			return nil, err
		}
		files = append(files, copies...)
	}
	for i := range files {
		files[i].Text = bytes.ReplaceAll(files[i].Text, []byte(LocalImage), []byte(opts.Image))
	}
	if !opts.Example {
		return files, nil
	}
	examples, err := exampleFiles(dir, opts.Handler)
	return append(files, examples...), err
}

// ExampleSource returns the source that [InitOptions.Example] adds.
func ExampleSource() (*sources.Spec, error) {
	const name = "example/sources/example.yaml"
	text, err := example.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return sources.Parse(name, text)
}

func exampleFiles(dir, handler string) ([]File, error) {
	files, err := embeddedFiles(example, "example", dir)
	if err != nil {
		return nil, err
	}
	echo := append([]byte(jsonschema.Modeline("destination")), EchoDestination("echo", "example", "example.created")...)
	return append(files,
		File{Path: filepath.Join(dir, apply.DestinationDir, "echo.yaml"), Text: echo},
		File{Path: filepath.Join(dir, apply.FlowDir, "example.yaml"), Text: exampleFlow(handler)},
	), nil
}

// exampleFlow returns the example's flow. handler is the name of a second destination, or empty.
func exampleFlow(handler string) []byte {
	var handlerCall, handlerUndo string
	if handler != "" {
		handlerCall = fmt.Sprintf("      - %q\n", handler)
		handlerUndo = fmt.Sprintf("      - { destination: %q, call: undo }\n", handler)
	}
	return fmt.Appendf([]byte(jsonschema.Modeline("flow")), `# The story of one order, with all of its calls. Run it with "ebb test".
aggregate: example
meta: { aggregateId: "1" }
steps:
  - event: example.created
    payload: { total: 12.50, currency: EUR, customer: ada }
    calls:
      - echo
%s  - event: example.canceled
    calls:
      - { destination: echo, call: undo, request: { body: { undo: "1" } } }
%sstatus: Undone
`, handlerCall, handlerUndo)
}
