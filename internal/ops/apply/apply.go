package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Config describes an installation and its files. The caller must have verified that services would
// accept the database, because a restored one does not know all of its sources.
type Config struct {
	// A dry run also works without the installation's database. Nothing is then registered.
	provision.Config

	Sources, Destinations Dir
	// MayLackFile, if set, selects the active destinations whose absent file holds back no change. It
	// does not apply to the destinations of a source whose file is in the directory Sources.
	MayLackFile func(*config.Spec) bool
	// Prune removes the sources and destinations that have no file, and applies moves. [NewWatcher] rejects it.
	Prune bool
	// DryRun changes and stores nothing. It also checks the tables and topics of unchanged sources.
	DryRun bool
}

// Kind is the kind of thing that is applied.
type Kind string

// Kind values, in the order in which they are applied.
const (
	Source      Kind = "source"
	Connector   Kind = "connector"
	Destination Kind = "destination"
)

var kinds = []Kind{Source, Connector, Destination}

// Action is what a pass did, or what a dry run would do.
type Action string

// Action values.
const (
	Added     = Action(sagastore.Added)
	Changed   = Action(sagastore.Changed)
	Removed   = Action(sagastore.Removed)
	Unchanged = Action(sagastore.Unchanged)
	// Kept marks a source or destination that has no file and was not pruned.
	Kept   Action = "kept"
	Failed Action = "failed"
	// Waiting marks a change that is held back until a faulty file is corrected.
	Waiting Action = "waiting"
)

// isProblem reports whether the action leaves a file unapplied.
func (a Action) isProblem() bool { return a == Failed || a == Waiting }

// Result is the outcome for one source, connector or destination, or for a directory that cannot be
// read.
type Result struct {
	Kind Kind `json:"kind"`
	// Name is empty for a directory, and a guess for an invalid file.
	Name string `json:"name,omitempty"`
	// File is empty if there is none. A source's connector has the source's file.
	File   string `json:"file,omitempty"`
	Action Action `json:"action"`
	// Version is the latest version of a source or destination after the pass, or zero.
	Version int `json:"version,omitempty"`
	// Changes and State describe a connector.
	Changes  []connector.Change `json:"changes,omitempty"`
	State    connector.State    `json:"state,omitempty"`
	Warnings []string           `json:"warnings,omitempty"`
	// Preview is set in a dry run for a source that would change or fail.
	Preview *mapping.Report `json:"preview,omitempty"`

	// Err, its text Reason, and Fix are set if the action is Failed. If it is Waiting, only Reason is
	// set, and names the faults that the change waits for.
	Err    error  `json:"-"`
	Reason string `json:"reason,omitempty"`
	Fix    string `json:"next,omitempty"`
}

// failed returns r as a failure.
func (r Result) failed(err error, fix string) Result {
	r.Action = Failed
	r.Err = err
	r.Reason = err.Error()
	r.Fix = fix
	return r
}

// waiting returns r as a change that the faults hold back.
func (r Result) waiting(faults []destinations.Fault) Result {
	var subjects []string
	for _, fault := range faults {
		subjects = append(subjects, fault.Subject)
	}
	slices.Sort(subjects)
	r.Action = Waiting
	r.Reason = wording.List(slices.Compact(subjects))
	return r
}

// fileMissing reports whether r is the failure of a source or destination that stays active without a file.
func (r Result) fileMissing() bool { return errors.Is(r.Err, ErrFileMissing) }

// key identifies the subject of a result across passes.
type key struct {
	kind       Kind
	name, file string
}

func (r Result) key() key { return key{r.Kind, r.Name, r.File} }

// compareResults sorts results by kind, except that the waiting ones come last, after the faults that they wait for.
func compareResults(a, b Result) int {
	rank := func(r Result) int {
		if r.Action == Waiting {
			return len(kinds) + slices.Index(kinds, r.Kind)
		}
		return slices.Index(kinds, r.Kind)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.File, b.File))
}

// Failures returns the errors of the results that failed, each with its subject and fix, and then one for
// all changes that wait for them. It returns nil if there are none.
func Failures(results []Result) error {
	var errs []error
	var waiting []Problem
	for _, r := range results {
		subject := strings.TrimSpace(string(r.Kind) + " " + r.Name)
		switch {
		case r.Action == Waiting:
			waiting = append(waiting, r.problem())
		case r.fileMissing():
			errs = append(errs, fmt.Errorf("%s: %w\n  fix: if you deleted it on purpose, start with %s. Otherwise, %s",
				subject, r.Err, suggest.Prune().DryRun().Code(), r.Fix))
		case r.Action == Failed:
			errs = append(errs, fmt.Errorf("%s: %w\n  fix: %s", subject, r.Err, r.Fix))
		}
	}
	if len(waiting) > 0 {
		errs = append(errs, fmt.Errorf("%s\n  fix: %s", DescribeWaiting(waiting), WaitingFix))
	}
	return errors.Join(errs...)
}

// ErrNoFiles indicates that there is nothing to work on, as when a command runs outside its project.
var ErrNoFiles = errors.New("found no source or destination files")

// Run applies all files once. It returns the results in the order of their kinds, with the waiting
// changes last, and does so even with an error. A file that fails is a result, so an error means that
// the pass could not finish, or that a required directory cannot be read.
func Run(ctx context.Context, cfg Config) ([]Result, error) {
	unlock, err := lock(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer unlock()
	files := cfg.readFiles()
	if err := errors.Join(files.sources.err, files.destinations.err); err != nil {
		return nil, err
	}
	if files.sources.absent && files.destinations.absent && cfg.Connect == nil {
		return nil, ErrNoFiles
	}
	p := &pass{Config: cfg, files: files}
	return p.run(ctx)
}

// lock waits until no other process is applying files. It uses its own session, which ends if the
// process dies.
func lock(ctx context.Context, cfg Config) (unlock func(), err error) {
	if cfg.DryRun {
		return func() {}, nil
	}
	conn, err := pgsession.Connect(ctx, cfg.DSN, "ebb-apply")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock(hashtextextended('ebb apply', 0))"); err != nil {
		unlock()
		return nil, fmt.Errorf("wait for another `ebb apply`: %w", err)
	}
	return unlock, nil
}
