package destinations

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/sagastore"
)

// debounce is how long a directory must be unchanged before it is used, to avoid registering
// partially written files.
const debounce = 200 * time.Millisecond

// Processes that register files send heartbeats under this name, so that each can tell whether it
// is the only one.
const (
	heartbeatService  = "destination files"
	heartbeatInterval = 3 * time.Second
	heartbeatTimeout  = 10 * time.Second
)

// Dir watches a directory and registers its destination files. Create one with NewDir, then
// call Run once.
type Dir struct {
	cfg DirConfig
	// heartbeat is the time of the last heartbeat. alone is set if it found no other process.
	heartbeat time.Time
	alone     bool
	// read holds the files from the last read. taken holds those from the last comparison, and
	// versions is the number of versions registered at that time.
	read, synced []config.File
	versions     int
	seen         map[string]fileState
	problems     []string
	// rejected holds the files that could not be registered, by destination.
	rejected map[string]*sagastore.Version
	// loaded is set once the files found at startup have been processed.
	loaded atomic.Bool

	reads, registers loop.Failure
}

// DirConfig configures a Dir.
type DirConfig struct {
	// Dir is the directory of destination files. Required.
	Dir string
	// Optional indicates that Dir need not exist until it is first given files.
	Optional bool
	// Only, if set, names the single destination that the process runs, which must exist. All files
	// are still registered, because orders would otherwise skip a destination whose consumer starts
	// later.
	Only string
	// ServesAll indicates that the process calls every HTTP destination, even one without a file in
	// Dir. A new file is then a suspected rename of any such destination that gets the same events.
	ServesAll bool
	// Store holds the registered versions. Required.
	Store *sagastore.Store
	// CanEncrypt indicates that an encryption key is configured. Without one, files that use redact
	// are rejected.
	CanEncrypt bool
	// Worker uniquely identifies this process. Required.
	Worker string
	// Logger logs changes and file problems. Nil disables logging.
	Logger *slog.Logger
}

// NewDir returns a Dir for cfg.Dir.
func NewDir(cfg DirConfig) *Dir {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Dir{cfg: cfg, rejected: map[string]*sagastore.Version{}}
}

// Err returns an error until the files found at startup have been registered or rejected.
func (f *Dir) Err() error {
	if !f.loaded.Load() {
		return errors.New("destination files are not registered yet")
	}
	return nil
}

// UnknownError reports that the destination named by DirConfig.Only has no file and is not
// registered.
type UnknownError struct{ Name, Dir, Suggestion string }

func (e *UnknownError) Error() string {
	text := fmt.Sprintf("destination %s is not registered and has no file in %s", e.Name, e.Dir)
	if e.Suggestion != "" {
		text += "; did you mean " + e.Suggestion + "?"
	}
	return text
}

// Run registers changes until ctx is canceled, then returns nil. Any error is an *UnknownError.
func (f *Dir) Run(ctx context.Context) error {
	defer f.deregister(ctx)
	for {
		wait, err := f.poll(ctx)
		if err != nil || !sleep.For(ctx, wait) {
			return err
		}
	}
}

// poll reads the directory and registers changes once it is stable. It returns the delay until the
// next poll.
func (f *Dir) poll(ctx context.Context) (time.Duration, error) {
	files, err := config.ReadDir(f.cfg.Dir)
	if absent := f.cfg.Optional && f.read == nil && errors.Is(err, fs.ErrNotExist); !absent {
		f.reads.Observe(ctx, f.cfg.Logger, err, "failed to read destination files; keeping the registered versions", "directory", f.cfg.Dir)
	}
	if err != nil {
		f.loaded.Store(true) // a consumer may run without files
		return pollInterval, nil
	}
	if !slices.EqualFunc(files, f.read, sameFile) {
		f.read = files
		return debounce, nil
	}
	if err = f.sendHeartbeat(ctx); err == nil {
		err = f.register(ctx, files)
	}
	if unknown, ok := errors.AsType[*UnknownError](err); ok {
		return 0, unknown
	}
	if errors.Is(err, sagastore.ErrOutdated) { // lost a race; the next poll sees the new versions
		return debounce, nil
	}
	f.registers.Observe(ctx, f.cfg.Logger, err, "failed to register destination files")
	return pollInterval, nil
}

func sameFile(a, b config.File) bool { return a.Path == b.Path && string(a.Data) == string(b.Data) }

// sendHeartbeat sends a heartbeat and checks whether other processes are registering files.
func (f *Dir) sendHeartbeat(ctx context.Context) error {
	if time.Since(f.heartbeat) < heartbeatInterval {
		return nil
	}
	_, total, err := f.cfg.Store.Heartbeat(ctx, f.cfg.Worker, heartbeatService, heartbeatTimeout)
	if err == nil {
		f.alone, f.heartbeat = total == 1, time.Now()
	}
	return err
}

// deregister deregisters this process.
func (f *Dir) deregister(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if err := f.cfg.Store.Deregister(ctx, f.cfg.Worker); err != nil {
		f.cfg.Logger.DebugContext(ctx, "failed to deregister process; its heartbeat will expire", "error", err)
	}
}

// register registers new and changed files. It logs file problems; a returned error is transient.
func (f *Dir) register(ctx context.Context, files []config.File) error {
	list, err := f.cfg.Store.Versions(ctx)
	if err != nil || len(list) == f.versions && slices.EqualFunc(files, f.synced, sameFile) {
		return err
	}
	known, err := f.cfg.Store.Sources(ctx)
	if err != nil {
		return err
	}
	registered := historyOf(list)
	found, problems := parse(files, f.cfg.CanEncrypt)
	for name, file := range found.files {
		if err := ResolveAggregates([]*config.Spec{file}, known, list); err != nil {
			problems = append(problems, problemsOf(err)...)
			found.hasInvalid = true
			delete(found.files, name)
		}
	}
	if err := f.checkOnly(found, registered); err != nil {
		return err
	}
	found.orphans = f.orphans(found, registered)
	proposed, seen := compare(found, registered, f.seen, f.alone)
	proposed = slices.DeleteFunc(proposed, f.superseded)
	next, conflicts := dropConflicts(slices.Clone(proposed), found, registered)
	f.logProblems(ctx, append(problems, conflicts...))
	if err := f.cfg.Store.SetProblem(ctx, f.cfg.Worker, strings.Join(f.problems, "; ")); err != nil {
		return err
	}
	var changes []sagastore.Change
	if len(next) > 0 {
		changes, err = f.cfg.Store.Register(ctx, next)
		if errors.Is(err, sagastore.ErrEmptyPlan) {
			f.cfg.Logger.ErrorContext(ctx, "destination files rejected", "problem", err)
			next = nil
		} else if err != nil {
			return err
		}
	}
	for _, c := range changes {
		f.cfg.Logger.InfoContext(ctx, "destination changed", "name", c.Name, "change", string(c.Action), "version", c.Version)
		delete(registered, c.Name) // logDrift covers only unchanged destinations
		if file := found.files[c.Name]; file != nil {
			for _, w := range Warnings(file, known) {
				f.cfg.Logger.WarnContext(ctx, "destination file has a warning", "problem", w.String())
			}
		}
	}
	f.logDrift(ctx, registered, seen)
	f.track(proposed, next, seen)
	f.seen, f.synced, f.versions = seen, files, len(list)+len(changes)
	f.loaded.Store(true)
	return nil
}

// orphans returns the active destinations that this process calls but has never had a file for.
func (f *Dir) orphans(found dir, registered history) (names []string) {
	if !f.cfg.ServesAll {
		return nil
	}
	for _, s := range registered.activeSpecs() {
		if !s.Handler && found.files[s.Name] == nil && !f.seen[s.Name].present {
			names = append(names, s.Name)
		}
	}
	return names
}

// track records which of the proposed versions were registered.
func (f *Dir) track(proposed, accepted []*sagastore.Version, seen map[string]fileState) {
	for _, v := range proposed {
		switch {
		case changeOf(accepted, v.Name) != nil:
			seen[v.Name] = fileState{v.Version, !v.Removed}
			delete(f.rejected, v.Name)
		case v.Removed:
			seen[v.Name] = f.seen[v.Name] // propose the removal again with the next change
		default:
			f.rejected[v.Name] = v
		}
	}
	maps.DeleteFunc(f.rejected, func(name string, _ *sagastore.Version) bool { return !seen[name].present })
}

// superseded reports whether another replica has registered a correction of a rejected file.
func (f *Dir) superseded(v *sagastore.Version) bool {
	old := f.rejected[v.Name]
	return old != nil && old.Hash == v.Hash && old.Version < v.Version
}

// checkOnly rejects cfg.Only as a likely typo if it is neither in the directory nor registered.
func (f *Dir) checkOnly(found dir, registered history) error {
	only := f.cfg.Only
	if only == "" || found.hasInvalid || found.files[only] != nil || registered[only] != nil {
		return nil
	}
	return &UnknownError{only, f.cfg.Dir, config.Nearest(only, found.names)}
}

// logProblems logs new problems.
func (f *Dir) logProblems(ctx context.Context, problems []config.Problem) {
	var texts []string
	for _, p := range problems {
		texts = append(texts, p.String())
		if !slices.Contains(f.problems, p.String()) {
			f.cfg.Logger.ErrorContext(ctx, "destination file rejected; keeping the last valid version", "problem", p.String())
		}
	}
	f.problems = texts
}

// logDrift logs differences between the directory and the active versions, at startup and after a
// change.
func (f *Dir) logDrift(ctx context.Context, registered history, seen map[string]fileState) {
	for name, versions := range registered {
		latest, file := versions[len(versions)-1], seen[name]
		if was, checkOnly := f.seen[name]; checkOnly && was == file || !Serves(registered.latest(), f.cfg.Only, name) {
			continue
		}
		switch {
		case file.present && file.version < latest.Version:
			f.cfg.Logger.WarnContext(ctx, "ignoring outdated destination file", "name", name,
				"file", file.version, "active", latest.Version,
				"next", "edit the file while this process is running, or run `ebb config apply "+f.cfg.Dir+"`")
		case !file.present && !latest.Removed:
			f.cfg.Logger.WarnContext(ctx, "destination has no local file but remains active", "name", name,
				"next", "to remove it, run `ebb config apply --prune "+f.cfg.Dir+"`")
		}
	}
}
