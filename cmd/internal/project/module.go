package project

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// ModuleFile is the go.mod from which the one program's image is built, relative to the project.
const ModuleFile = handlersDir + "/go.mod"

// Module says where a project's Go code gets Ebb's module. At most one field is set.
type Module struct {
	// Version is a published version, such as v0.3.0.
	Version string
	// Clone is the path of a clone of Ebb.
	Clone string
}

// file returns [ModuleFile] for the project in dir.
func (m Module) file(dir string) (File, error) {
	m, err := m.relativeTo(filepath.Join(dir, handlersDir))
	if err != nil {
		return File{}, err
	}
	files, err := renderTemplates("handler/go.mod.tmpl", filepath.Join(dir, ModuleFile), m)
	if err != nil {
		return File{}, err
	}
	return files[0], nil
}

// relativeTo returns the module as a go.mod in dir refers to it.
func (m Module) relativeTo(dir string) (Module, error) {
	if m.Clone == "" {
		return m, nil
	}
	clone, err := relativePath(dir, m.Clone)
	return Module{Clone: clone}, err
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
