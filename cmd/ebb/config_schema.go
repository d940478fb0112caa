package main

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/schemas/jsonschema"
)

type configSchemaCmd struct {
	Kind string `arg:"" help:"Kind of file: destination, source or test." enum:"destination,source,test"`
}

func (configSchemaCmd) Help() string {
	return `To use the schema in an editor with the YAML language server, save it and start each file with the comment
"# yaml-language-server: $schema=PATH". "ebb init" does this for a new project.

Example:

  ebb config schema destination > destination.json`
}

func (c *configSchemaCmd) Run(e *env) error {
	text, err := jsonschema.Files.ReadFile(c.Kind + ".json")
	if err == nil {
		_, err = e.stdout.Write(text)
	}
	return err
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
