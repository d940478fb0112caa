package project

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
)

// LocalImage is the image that `make image` builds. The templates use this name.
const LocalImage = "ebb:local"

var (
	//go:embed all:template
	template embed.FS
	//go:embed example
	example embed.FS
)

// InitOptions configures [Init].
type InitOptions struct {
	// Layout is the result of [ChooseLayout].
	Layout Layout
	// Module is where the one program gets Ebb. If it is zero, [ModuleFile] is not written.
	Module Module
	// Image is the name and tag of the container image that the separate services run.
	Image string
	// Example adds a source and a destination for `ebb up`, and a flow for `ebb test`.
	Example bool
	// Handler, if not empty, names a Go handler that also receives the example's events. The flow then lists its calls.
	Handler string
}

// Initialized is the result of [Init]. It omits the files that were already up to date.
type Initialized struct {
	Written []string `json:"written"`
	// Extended lists the existing .gitignore files that lacked patterns.
	Extended []string `json:"extended,omitempty"`
	// Kept lists the other existing files that differ from those of a new project.
	Kept []string `json:"kept"`
	// Warnings names the secrets that are missing, that other users can read, or that Ebb's containers may be unable to read.
	// It also says if an existing deployment has received new settings.
	Warnings []string `json:"warnings,omitempty"`
}

// Init writes the missing files of a project in dir, and hides its secrets from Git and from other users.
func Init(dir string, opts InitOptions) (Initialized, error) {
	// An existing project may have a database that stores Avro: that of `ebb up`, or that of its separate services.
	mayHaveAvro := exists(dir, ".ebb") || isProject(dir) && opts.Layout.Separate
	lacksSettings := exists(dir, composeFile) && !exists(dir, SettingsFile)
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
		case filepath.Base(f.Path) == gitignoreFile:
			appended, err := completeGitignore(f, text)
			if err != nil {
				return Initialized{}, fmt.Errorf("cannot keep the project's secrets out of Git: %w", err)
			}
			if appended {
				result.Extended = append(result.Extended, f.Path)
			}
		case !bytes.Equal(text, f.Text):
			result.Kept = append(result.Kept, f.Path)
		}
	}
	if err := Create(missing); err != nil {
		return Initialized{}, err
	}
	result.Warnings, err = protectSecrets(filepath.Join(dir, secretsDir))
	if err != nil {
		return Initialized{}, err
	}
	generated, err := generateCredentials(dir, opts.Layout, !mayHaveAvro)
	result.Written = append(result.Written, generated...)
	result.Warnings = append(result.Warnings, checkSettings(dir)...)
	if lacksSettings {
		result.Warnings = append(result.Warnings, filepath.Join(dir, SettingsFile)+" is new, so a deployment will start a new, "+
			"empty installation; to continue an existing one, restore its "+SettingsFile+" and "+secretsDir+"/ first")
	}
	return result, err
}

func projectFiles(dir string, opts InitOptions) ([]File, error) {
	// Without these directories, `ebb up` would run the sample, and Docker would create them as root.
	files := []File{
		{Path: filepath.Join(dir, apply.SourceDir, ".gitkeep")},
		{Path: filepath.Join(dir, apply.DestinationDir, ".gitkeep")},
		{Path: filepath.Join(dir, secretsDir, "sources", ".gitkeep")},
		{Path: filepath.Join(dir, secretsDir, "destinations", ".gitkeep")},
		{Path: filepath.Join(dir, secretsDir, gitignoreFile), Text: []byte("*\n!*/\n!.gitignore\n!.gitkeep\n")},
	}
	for _, tree := range opts.Layout.trees() {
		copies, err := embeddedFiles(tree.files, tree.from, filepath.Join(dir, tree.to))
		if err != nil {
			return nil, err
		}
		files = append(files, copies...)
	}
	for i := range files {
		files[i].Text = bytes.ReplaceAll(files[i].Text, []byte(LocalImage), []byte(opts.Image))
	}
	// The go command rewrites the module's file, so an existing one always differs.
	if !opts.Layout.Separate && opts.Module != (Module{}) && !exists(dir, ModuleFile) {
		module, err := opts.Module.file(dir)
		if err != nil {
			return nil, err
		}
		files = append(files, module)
	}
	if !opts.Example {
		return files, nil
	}
	examples, err := exampleFiles(dir, opts)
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

func exampleFiles(dir string, opts InitOptions) ([]File, error) {
	files, err := embeddedFiles(example, "example", dir)
	if err != nil {
		return nil, err
	}
	files = append(files,
		File{Path: filepath.Join(dir, apply.DestinationDir, "echo.yaml"), Text: EchoDestination("echo", "example", "example.created")},
		File{Path: filepath.Join(dir, apply.FlowDir, "example.yaml"), Text: exampleFlow(opts.Handler)},
	)
	return opts.Layout.withModelines(files), nil
}

// exampleFlow returns the example's flow. handler is the name of a second destination, or empty.
func exampleFlow(handler string) []byte {
	var handlerCall, handlerUndo string
	if handler != "" {
		handlerCall = fmt.Sprintf("      - %q\n", handler)
		handlerUndo = fmt.Sprintf("      - { destination: %q, call: undo }\n", handler)
	}
	return fmt.Appendf(nil, `# The story of one order, with all of its calls. Run it with "ebb test".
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
