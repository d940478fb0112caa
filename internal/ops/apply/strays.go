package apply

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/secretfile"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// ReadDir is like [yamlfile.ReadDir] for a directory of sources or destinations. It adds the strays, each with an error. A
// stray is a file below dir that declares a source or a destination, but is not read because of its name or its place.
// Skipping it would lose its calls without a word, and reading it could put an abandoned file into effect.
//
// The search leaves out the directories in others, which are read in their own right.
func ReadDir(dir string, others ...string) ([]yamlfile.File, error) {
	files, err := yamlfile.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for i, file := range files {
		if config.IsTestFile(file.Path) && declaredKind(file.Path, file.Data) == Destination {
			const message = "the file declares a destination, but its name is that of a test file"
			files[i] = stray(file, message, "rename it to "+readableName(file.Path))
		}
	}
	search := straySearch{root: filepath.Clean(dir), read: files, covered: append([]string{dir}, others...)}
	return append(files, search.inDir(search.root, true)...), nil
}

// stray returns file with the error that refuses it.
func stray(file yamlfile.File, message, fix string) yamlfile.File {
	problem := yamlfile.ProblemAt(file.Path, yamlfile.Pos{Line: 1, Column: 1}, message, fix+", or remove it if it is not meant to take effect")
	file.Err = yamlfile.AsError([]yamlfile.Problem{problem})
	file.IsStray = true
	return file
}

// readableName returns a name under which the file at path would be read.
func readableName(path string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(filepath.Base(path), "."), ".")
	return name + ".yaml"
}

type straySearch struct {
	root    string
	read    []yamlfile.File // the files of root that are read
	covered []string        // the directories whose files are read
}

// inDir returns the strays in dir and, if descend is set, those in its subdirectories.
func (s straySearch) inDir(dir string, descend bool) []yamlfile.File {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) { // it was just removed
		return nil
	}
	if err != nil {
		return []yamlfile.File{unreadable(dir, err)}
	}
	var strays []yamlfile.File
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		info, err := os.Stat(path)
		switch {
		case err != nil: // a link without a target, such as an editor's lock
		case info.IsDir() && descend && s.searches(path, info):
			// A link may lead to a parent or to the whole disk, so the search ends in its target.
			strays = append(strays, s.inDir(path, entry.IsDir())...)
		case info.Mode().IsRegular() && info.Size() > 0 && s.mayBeStray(path):
			if file, isStray := s.examine(path); isStray {
				strays = append(strays, file)
			}
		}
	}
	return strays
}

// foreignDirs names the directories that belong to a handler's tests, to a package manager or to the file system.
var foreignDirs = []string{"testdata", "node_modules", "lost+found"}

// searches reports whether a subdirectory is searched. A hidden one belongs to a tool. In a mounted ConfigMap, for example,
// it holds the targets of the links that are read.
func (s straySearch) searches(path string, info fs.FileInfo) bool {
	name := filepath.Base(path)
	if strings.HasPrefix(name, ".") || slices.Contains(foreignDirs, name) {
		return false
	}
	return !slices.ContainsFunc(s.covered, func(dir string) bool {
		other, err := os.Stat(dir)
		return err == nil && os.SameFile(info, other)
	})
}

// foreignName matches the name of Go code, of a page that may quote a file, and of an editor's swap or backup file.
var foreignName = regexp.MustCompile(`(?i)\.(go|md|bak|backup|orig|save|sw[a-p]|te?mp)$|~$|^#.*#$|___jb_\w+$`)

// mayBeStray reports whether only its content can clear the file at path.
func (s straySearch) mayBeStray(path string) bool {
	name := filepath.Base(path)
	if foreignName.MatchString(name) {
		return false
	}
	if filepath.Dir(path) != s.root {
		return true
	}
	// This also clears a copy or a template beside its file, such as pay.yaml.old beside pay.yaml.
	return !slices.ContainsFunc(s.read, func(f yamlfile.File) bool {
		return strings.HasPrefix(strings.TrimPrefix(name, "."), filepath.Base(f.Path))
	})
}

// examine reads a file, and returns it with an error if it is a stray.
func (s straySearch) examine(path string) (file yamlfile.File, isStray bool) {
	data, err := userfile.Read(path, yamlfile.MaxLargeBytes)
	if _, isMisencoded := errors.AsType[*userfile.EncodingError](err); isMisencoded {
		data, err = os.ReadFile(path) // its keys are ASCII
	}
	if errors.Is(err, fs.ErrPermission) && hasYAMLLikeName(path) {
		return unreadable(path, err), true
	}
	kind := declaredKind(path, data)
	if kind == "" {
		return yamlfile.File{}, false
	}
	file = yamlfile.File{Path: path, Data: data}
	if filepath.Dir(path) == s.root {
		message := fmt.Sprintf("the file declares a %s, but Ebb reads only names that end in .yaml or .yml, and no hidden file", kind)
		return stray(file, message, "rename it to "+readableName(path)), true
	}
	message := fmt.Sprintf("the file declares a %s, but Ebb reads no subdirectory of %s", kind, s.root)
	return stray(file, message, fmt.Sprintf("move it beside the other %s files", kind)), true
}

// unreadable returns the stray for a file or a directory whose content is unknown.
func unreadable(path string, err error) yamlfile.File {
	message := fmt.Sprintf("cannot tell whether this holds a source or a destination: %v", secretfile.Explain(err))
	return stray(yamlfile.File{Path: path}, message, "make it readable")
}

func hasYAMLLikeName(path string) bool {
	return strings.HasPrefix(strings.ToLower(filepath.Ext(path)), ".y")
}

var (
	// mappingStart matches a text that starts with a key or a brace, after any comments. Code and prose do not.
	mappingStart = regexp.MustCompile(`\A(?:\s*(?:#|---|%).*\n)*\s*(?:\{|["']?\w+["']?\s*:)`)
	// unindentedKey captures a key at the start of a line.
	unindentedKey = regexp.MustCompile(`(?m)^["']?(\w+)["']?\s*:`)
)

// declaredKind returns what a file declares, or "". It takes two keys, because a sample event may have a field destination.
func declaredKind(path string, data []byte) Kind {
	isCandidate := bytes.Contains(data, []byte("destination")) || bytes.Contains(data, []byte("aggregate"))
	if !isCandidate || !hasYAMLLikeName(path) && !mappingStart.Match(data) {
		return ""
	}
	keys := topLevelKeys(data)
	hasAny := func(wanted ...string) bool {
		return slices.ContainsFunc(wanted, func(key string) bool { return slices.Contains(keys, key) })
	}
	switch {
	case hasAny("destination") && hasAny("on", "base_url", "handler", "undo"):
		return Destination
	case hasAny("aggregate") && hasAny("outbox", "topic", "created_by"):
		return Source
	}
	return ""
}

// topLevelKeys returns the keys of a YAML mapping, even if it has syntax errors.
func topLevelKeys(data []byte) []string {
	var keys []string
	if root := new(yamlfile.Reader).Parse(data); root != nil {
		for _, pair := range root.Pairs {
			keys = append(keys, pair.Key)
		}
		return keys
	}
	for _, match := range unindentedKey.FindAllSubmatch(data, -1) {
		keys = append(keys, string(match[1]))
	}
	return keys
}
