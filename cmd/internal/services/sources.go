package services

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

const (
	sourcePollInterval  = 500 * time.Millisecond
	sourceRetryInterval = 3 * time.Second
)

// sourceDir applies the source files in a directory when they change. A file that has not changed is
// not applied again, so `ebb source apply` and `ebb source remove` stay in effect until a restart.
type sourceDir struct {
	dir string
	cfg provision.Config
	log *slog.Logger
	// sample reports whether the process runs the sample, which is decided at startup.
	sample bool

	applying sync.WaitGroup
	mu       sync.Mutex
	files    map[string]*sourceFile // by aggregate type
	problem  error                  // with the directory or with files that cannot be parsed
}

type sourceFile struct {
	text []byte
	busy bool
	due  time.Time // of the next attempt; zero once the text is applied
	err  error
}

// start applies the files, and returns when each has been tried once.
func (d *sourceDir) start(ctx context.Context) {
	d.files = map[string]*sourceFile{}
	d.poll(ctx, 0)
	d.applying.Wait()
}

func (d *sourceDir) run(ctx context.Context) error {
	defer d.applying.Wait()
	for sleep.For(ctx, sourcePollInterval) {
		d.poll(ctx, sourcePollInterval/2)
	}
	return nil
}

// poll applies the files that have been unchanged for the settle time, so that none is partly written.
func (d *sourceDir) poll(ctx context.Context, settle time.Duration) {
	files, err := setup.ReadSources(d.dir)
	set, loadErr := d.cfg.Store.Sources(ctx)
	if loadErr != nil {
		return // the database has its own readiness check
	}
	specs := files.Others
	if next := files.SampleChange(set); next != nil && !next.Removed && d.sample && set.HasSample() {
		specs = files.All()
	} else if next != nil && next.Removed == d.sample || set.HasSample() && !d.sample {
		err = errors.Join(err, errors.New("the sample order service was added or removed: restart `ebb up`"))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.report(ctx, &d.problem, errors.Join(err, files.Invalid))
	maps.DeleteFunc(d.files, func(name string, f *sourceFile) bool {
		return !f.busy && !slices.ContainsFunc(specs, func(s *sources.Spec) bool { return s.Aggregate == name })
	})
	for _, spec := range specs {
		f := d.files[spec.Aggregate]
		if f == nil || !f.busy && !bytes.Equal(f.text, spec.Text) {
			f = &sourceFile{text: spec.Text, due: time.Now().Add(settle)}
			d.files[spec.Aggregate] = f
		}
		switch {
		case f.busy:
		case set.Unchanged(spec): // the relay reports on its stream
			f.due, f.err = time.Time{}, nil
		case !f.due.IsZero() && !time.Now().Before(f.due):
			f.busy = true
			d.applying.Go(func() { d.apply(ctx, spec, f) })
		}
	}
}

func (d *sourceDir) apply(ctx context.Context, spec *sources.Spec, f *sourceFile) {
	r := provision.Apply(ctx, d.cfg, spec)
	d.mu.Lock()
	defer d.mu.Unlock()
	f.busy, f.due = false, time.Time{}
	if d.report(ctx, &f.err, r.Err); r.Err != nil {
		f.due = time.Now().Add(sourceRetryInterval)
	} else if r.Action != sagastore.Unchanged {
		d.log.InfoContext(ctx, "source applied", "name", r.Name, "change", string(r.Action), "version", r.Version)
		for _, w := range r.Warnings {
			d.log.WarnContext(ctx, "source has a limitation", "name", r.Name, "warning", w)
		}
	}
}

// report stores err in last, and logs it if it is new.
func (d *sourceDir) report(ctx context.Context, last *error, err error) {
	if err != nil && ctx.Err() == nil && (*last == nil || (*last).Error() != err.Error()) {
		d.log.ErrorContext(ctx, "source file not applied", "problem", err)
	}
	*last = err
}

// check is the readiness check.
func (d *sourceDir) check(context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.problem
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		err = errors.Join(err, d.files[name].err)
	}
	return err
}
