package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/sources"
)

// DefaultSourceDir is the default directory of source files.
const DefaultSourceDir = "sources"

// ErrNoSample indicates that a command needs the sample order service, which is not a source.
var ErrNoSample = errors.New("the sample order service is not a source of this installation; " +
	"to try it, run `ebb up` in an empty directory")

// Files holds the source files to apply.
type Files struct {
	// Sample is the sample's file, if there is one. Others holds the remaining valid files.
	Sample *sources.Spec
	Others []*sources.Spec
	// Invalid describes the files that could not be parsed.
	Invalid error

	bundled  bool // the default directory does not exist
	complete bool // these are all files, so the absence of the sample's is meaningful
}

// ReadSources reads the files at the given paths or, if there are none, those in dir. If the default
// directory does not exist, the result holds the bundled sample.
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
		f.complete = f.Invalid == nil // an invalid file may be the sample's
		if errors.Is(f.Invalid, fs.ErrNotExist) && dir == DefaultSourceDir {
			return Files{Sample: sources.Sample(), bundled: true}, nil
		}
		if cmderr.Is[*fs.PathError](f.Invalid) {
			return f, cmderr.Usage(fmt.Errorf("read source files: %w", f.Invalid))
		}
	}
	for _, s := range specs {
		if _, err := config.ParseWebhook(s.File, s.Text); err != nil {
			f.Invalid, f.complete = errors.Join(f.Invalid, err), false
		} else if s.Sample {
			f.Sample = s
		} else {
			f.Others = append(f.Others, s)
		}
	}
	return f, nil
}

// All returns the valid files.
func (f Files) All() []*sources.Spec {
	if f.Sample == nil {
		return f.Others
	}
	return append([]*sources.Spec{f.Sample}, f.Others...)
}

// Set returns the valid files as if they were registered.
func (f Files) Set() (set sources.Set) {
	for _, s := range f.All() {
		set = append(set, &sources.Version{Spec: s, Number: 1})
	}
	return set
}

// NoSample returns files that remove the sample and leave other sources unchanged.
func NoSample() Files { return Files{complete: true} }

// SampleChange returns the version of the sample that the files add to set, or nil if there is none.
func (f Files) SampleChange(set sources.Set) *sources.Version {
	latest := set.Get(sources.Sample().Aggregate)
	next := &sources.Version{Spec: f.Sample, Number: latest.Number + 1}
	switch {
	case f.Sample == nil && f.complete && set.HasSample():
		next.Spec, next.Removed = latest.Spec, true
	case f.Sample == nil, set.Unchanged(f.Sample):
		return nil
	case f.bundled && !set.HasSample() && len(set.Active()) > 0:
		return nil // a command that runs outside the project's directory must not add the sample
	}
	return next
}

// registerSample stores a version of the sample. Unlike other sources it needs no Kafka, because it
// has no history to skip: its first version covers all of its events.
func registerSample(ctx context.Context, conn *pgx.Conn, ns names.Namespace, v *sources.Version) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if v.AppliedAt = time.Unix(0, 0); v.Number > 1 {
			if err := tx.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&v.AppliedAt); err != nil {
				return err
			}
		}
		// A database that no service has used may be the empty target of a recovery, which must not
		// write to the journal that it is about to be rebuilt from.
		if _, err := tx.Exec(ctx,
			"SELECT set_config('ebb.restoring', 'on', true) WHERE NOT EXISTS (SELECT FROM ebb.database_identities)"); err != nil {
			return err
		}
		return sources.Insert(ctx, tx, ns, v)
	})
}

// planSample returns the sample's next version, or nil, and the sources after that change.
func planSample(ctx context.Context, conn *pgx.Conn, set sources.Set, files Files) (*sources.Version, sources.Set, error) {
	next := files.SampleChange(set)
	if next == nil {
		return nil, set, nil
	}
	if _, err := config.ParseWebhook(next.File, next.Text); err != nil {
		return nil, nil, err
	}
	set = slices.DeleteFunc(slices.Clone(set), func(v *sources.Version) bool { return v.Aggregate == next.Aggregate })
	return next, append(set, next), nil
}
