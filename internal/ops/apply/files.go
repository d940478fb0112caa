package apply

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// Dir is a directory of source or destination files. With an empty Path, that kind of file is left
// alone.
type Dir struct {
	Path string
	// Optional indicates that the directory need not exist. Defaults then takes its place.
	Optional bool
	Defaults []yamlfile.File
	// Retained holds destination files that count as part of the directory for as long as they are in
	// effect. A first file in a directory thus joins the Defaults, which would otherwise be reported as missing.
	Retained []yamlfile.File
}

// listing is the content of a Dir.
type listing struct {
	files []yamlfile.File
	// defaults is set if files holds the Defaults.
	defaults bool
	// absent is set for an optional directory that does not exist, and err for any other that cannot
	// be listed.
	absent bool
	err    error
}

// read lists the directory. others is passed to [ReadDir].
func (d Dir) read(others ...string) listing {
	if d.Path == "" {
		return listing{absent: true}
	}
	files, err := ReadDir(d.Path, others...)
	if d.Optional && errors.Is(err, fs.ErrNotExist) {
		return listing{files: slices.Clone(d.Defaults), defaults: true, absent: len(d.Defaults) == 0}
	}
	return listing{files: files, err: err}
}

// Exists reports whether the directory exists now.
func (d Dir) Exists() bool { return isDir(d.Path) }

// Files returns the files that are in the directory now, or none if it cannot be read.
func (d Dir) Files() []yamlfile.File { return d.read().files }

func (l listing) equal(other listing) bool {
	return l.absent == other.absent && (l.err == nil) == (other.err == nil) && slices.EqualFunc(l.files, other.files, yamlfile.File.Equal)
}

// snapshot holds all files at one time.
type snapshot struct{ sources, destinations listing }

func (c *Config) readFiles() snapshot {
	s := snapshot{sources: c.Sources.read(c.Destinations.Path), destinations: c.Destinations.read(c.Sources.Path)}
	s.destinations.files = config.WithoutTests(s.destinations.files)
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
// are all invalid. registered may be nil.
func parseSources(files []yamlfile.File, registered sources.Set) (valid []*sources.Spec, invalid []invalidFile) {
	var parsed []*sources.Spec
	for _, file := range files {
		spec, err := parseSource(file, registered)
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
		problem := yamlfile.Problem{
			File: spec.File, Line: 1, Column: 1,
			Message: fmt.Sprintf("aggregate %s is also declared in %s", spec.Aggregate, parsed[i].File),
		}
		invalid = append(invalid, invalidFile{yamlfile.File{Path: spec.File}, &yamlfile.Problems{List: []yamlfile.Problem{problem}}})
	}
	return valid, invalid
}

// parseSource accepts a file that is in effect even if its unique_by has problems, so that a stricter release does not
// fail a deployment that has changed nothing. They become warnings.
func parseSource(file yamlfile.File, registered sources.Set) (*sources.Spec, error) {
	if file.Err != nil {
		return nil, file.Err
	}
	spec, err := sources.Parse(file.Path, file.Data)
	if err == nil && !registered.Unchanged(spec) {
		err = yamlfile.AsError(spec.CheckUniqueBy())
	}
	_, webhookErr := config.ParseWebhook(file.Path, file.Data)
	problems := slices.Concat(yamlfile.ProblemsOf(file.Path, err), yamlfile.ProblemsOf(file.Path, webhookErr))
	if err := yamlfile.AsError(problems); err != nil {
		return nil, err
	}
	return spec, nil
}

// setOf returns the files as if they were registered.
func setOf(specs []*sources.Spec) sources.Set {
	var set sources.Set
	for _, spec := range specs {
		set = append(set, &sources.Version{Spec: spec, Number: 1})
	}
	slices.SortFunc(set, func(a, b *sources.Version) int { return cmp.Compare(a.Aggregate, b.Aggregate) })
	return set
}

// ReadSources returns the valid source files in dir, as if they were registered. The error describes
// the other files, or a directory that cannot be read.
func ReadSources(dir Dir) (sources.Set, error) {
	found := dir.read()
	specs, invalid := parseSources(found.files, nil)
	errs := []error{found.err}
	for _, file := range invalid {
		errs = append(errs, file.reason)
	}
	return setOf(specs), errors.Join(errs...)
}
