// Package yamlfile reads the YAML files of a project: sources, destinations and their tests.
//
// A [Reader] turns a file into a tree of positioned nodes, and converts them to typed values. It
// collects every [Problem] instead of stopping at the first, each with its line, its column and, where
// possible, a suggestion.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/parse/userfile"
)

// File is an unparsed file.
type File struct {
	Path string
	Data []byte
	// Err is set if the file could not be read.
	Err error
	// IsStray is set for a source or a destination that Err refuses for its name or its place.
	IsStray bool
}

// Equal reports whether two reads of a file had the same result.
func (f File) Equal(other File) bool {
	return f.Path == other.Path && bytes.Equal(f.Data, other.Data) && fmt.Sprint(f.Err) == fmt.Sprint(other.Err)
}

// Stem returns the file's name without its directory and extension.
func (f File) Stem() string { return strings.TrimSuffix(filepath.Base(f.Path), filepath.Ext(f.Path)) }

// yamlName matches the name of a file that is meant to be YAML. Its groups are the stem, the extension, and the second
// extension that an editor such as Notepad appends.
var yamlName = regexp.MustCompile(`(?i)^(.*)(\.ya?ml)(\.txt|\.rtf|\.docx)? *$`)

// IsYAML reports whether a file name is meant to be that of a YAML file, even if [Read] refuses its extension. It is false
// for a dotfile, which editors often create.
func IsYAML(name string) bool {
	return yamlName.MatchString(name) && !strings.HasPrefix(name, ".")
}

// ProperName returns the name or path that a file needs for [Read] to accept it.
func ProperName(name string) string {
	parts := yamlName.FindStringSubmatch(name)
	if parts == nil {
		return name
	}
	return parts[1] + strings.ToLower(parts[2])
}

// Read reads the file at path.
//
// It refuses an extension such as .YAML. Skipping the file would lose its calls without a word, and reading it could put
// a file into effect that has been lying unused in a project.
func Read(path string) File {
	if proper := ProperName(path); proper != path {
		problem := ProblemAt(path, Pos{1, 1}, "the file's extension must be .yaml or .yml, in lowercase",
			"rename it to "+filepath.Base(proper)+", or remove it if it is not meant to take effect")
		return File{Path: path, Err: AsError([]Problem{problem})}
	}
	data, err := secretfile.ReadProjectFile(path, MaxLargeBytes)
	if invalid, ok := errors.AsType[*userfile.EncodingError](err); ok {
		problem := ProblemAt(path, Pos{invalid.Line, invalid.Column}, invalid.Error(), "")
		return File{Path: path, Err: AsError([]Problem{problem})}
	}
	if userfile.IsTooLarge(err) { // the file's kind is not known yet
		err = fmt.Errorf("%w for a flow or a test, and of %d bytes for a source or a destination", err, maxFileBytes)
	}
	return File{Path: path, Data: data, Err: secretfile.Explain(err)}
}

// ReadDir reads the YAML files in dir, sorted by name. It fails only if it cannot list dir, so that
// one unreadable file does not hide the others.
func ReadDir(dir string) ([]File, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var files []File
	for _, entry := range entries {
		if !entry.IsDir() && IsYAML(entry.Name()) {
			files = append(files, Read(filepath.Join(dir, entry.Name())))
		}
	}
	return files, nil
}
