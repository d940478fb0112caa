package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/sources"
)

// DefaultSourceDir is the default directory of source files.
const DefaultSourceDir = "sources"

// Files holds the source files to apply.
type Files struct {
	// Specs holds the valid files.
	Specs []*sources.Spec
	// Invalid describes the files that could not be parsed.
	Invalid error
}

// ReadSources reads the files at the given paths or, if there are none, those in dir. If the default
// directory does not exist, the result holds the bundled file.
func ReadSources(dir string, paths ...string) (Files, error) {
	var f Files
	var specs []*sources.Spec
	for _, path := range paths {
		spec, err := sources.ReadFile(path)
		if err == nil && slices.ContainsFunc(specs, func(s *sources.Spec) bool { return s.Aggregate == spec.Aggregate }) {
			return f, cmderr.Usage(fmt.Errorf("%s: aggregate %s is also declared in another file", path, spec.Aggregate))
		}
		if f.Invalid = errors.Join(f.Invalid, err); err == nil {
			specs = append(specs, spec)
		}
	}
	if len(paths) == 0 {
		specs, f.Invalid = sources.ReadDir(dir)
		if errors.Is(f.Invalid, fs.ErrNotExist) && dir == DefaultSourceDir {
			return Files{Specs: []*sources.Spec{sources.Sample()}}, nil
		}
		if cmderr.Is[*fs.PathError](f.Invalid) {
			return f, cmderr.Usage(fmt.Errorf("read source files: %w", f.Invalid))
		}
	}
	for _, s := range specs {
		if _, err := config.ParseWebhook(s.File, s.Text); err != nil {
			f.Invalid = errors.Join(f.Invalid, err)
			continue
		}
		f.Specs = append(f.Specs, s)
	}
	return f, nil
}

// Set returns the valid files as if they were registered.
func (f Files) Set() (set sources.Set) {
	for _, s := range f.Specs {
		set = append(set, &sources.Version{Spec: s, Number: 1})
	}
	return set
}
