package apply

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/yamlfile"
	"github.com/ebbline/ebb/sources"
)

// Dir is a directory of source or destination files. With an empty Path, that kind of file is left
// alone.
type Dir struct {
	Path string
	// Optional indicates that the directory need not exist. Defaults then takes its place.
	Optional bool
	Defaults []yamlfile.File
}

// listing is the content of a Dir.
type listing struct {
	files []yamlfile.File
	// absent is set for an optional directory that does not exist, and err for any other that cannot
	// be listed.
	absent bool
	err    error
}

func (d Dir) read() listing {
	if d.Path == "" {
		return listing{absent: true}
	}
	files, err := yamlfile.ReadDir(d.Path)
	if d.Optional && errors.Is(err, fs.ErrNotExist) {
		return listing{files: slices.Clone(d.Defaults), absent: len(d.Defaults) == 0}
	}
	return listing{files: files, err: err}
}

// Files returns the files that are in the directory now, or none if it cannot be read.
func (d Dir) Files() []yamlfile.File { return d.read().files }

func (l listing) equal(other listing) bool {
	return l.absent == other.absent && (l.err == nil) == (other.err == nil) && slices.EqualFunc(l.files, other.files, yamlfile.File.Equal)
}

// snapshot holds all files at one time.
type snapshot struct{ sources, destinations listing }

func (c *Config) readFiles() snapshot {
	s := snapshot{sources: c.Sources.read(), destinations: c.Destinations.read()}
	s.destinations.files = slices.DeleteFunc(s.destinations.files, func(f yamlfile.File) bool { return config.IsTestFile(f.Path) })
	return s
}

func (s snapshot) equal(other snapshot) bool {
	return s.sources.equal(other.sources) && s.destinations.equal(other.destinations)
}

// invalidFile is a source file that cannot be parsed.
type invalidFile struct {
	yamlfile.File
	reason error
}

// parseSources separates the valid source files from the others. Files that share an aggregate type
// are all invalid.
func parseSources(files []yamlfile.File) (valid []*sources.Spec, invalid []invalidFile) {
	var parsed []*sources.Spec
	for _, file := range files {
		spec, err := parseSource(file)
		if err != nil {
			invalid = append(invalid, invalidFile{file, err})
			continue
		}
		parsed = append(parsed, spec)
	}
	for _, spec := range parsed {
		i := slices.IndexFunc(parsed, func(other *sources.Spec) bool { return other != spec && other.Aggregate == spec.Aggregate })
		if i < 0 {
			valid = append(valid, spec)
			continue
		}
		problem := config.Problem{
			File: spec.File, Line: 1, Column: 1,
			Message: fmt.Sprintf("aggregate %s is also declared in %s", spec.Aggregate, parsed[i].File),
		}
		invalid = append(invalid, invalidFile{yamlfile.File{Path: spec.File}, &config.Problems{List: []config.Problem{problem}}})
	}
	return valid, invalid
}

func parseSource(file yamlfile.File) (*sources.Spec, error) {
	if file.Err != nil {
		return nil, file.Err
	}
	spec, err := sources.Parse(file.Path, file.Data)
	if err != nil {
		return nil, err
	}
	if _, err := config.ParseWebhook(spec.File, spec.Text); err != nil {
		return nil, err
	}
	return spec, nil
}
