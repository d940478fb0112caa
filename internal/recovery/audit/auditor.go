package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// DefaultInterval is the pause between two turns of a stream's audit.
const DefaultInterval = 30 * time.Second

const (
	// rereadIntervals is the number of intervals after which a range is read again: an hour by default.
	rereadIntervals = 120
	// minStall is the shortest time without progress after which an audit counts as stalled.
	minStall = 5 * time.Minute
	// slotWait allows for Kafka Connect, which by default confirms a slot once a minute.
	slotWait = 3 * time.Minute
	// turnTimeout allows for a search of a whole topic. A turn that runs out of time keeps its progress.
	turnTimeout = time.Hour
)

// Auditor continuously audits Ebb's own outbox and the tables of all sources. It stores its progress
// in Ebb's database, and what it finds as gaps. Several auditors may run at once.
type Auditor struct {
	cfg      Config
	interval time.Duration
}

// New returns an auditor that pauses for interval between turns, or for [DefaultInterval] if that is
// zero. It ignores cfg.Source and cfg.SkipUnread.
func New(cfg Config, interval time.Duration) (*Auditor, error) {
	cfg.SkipUnread = true
	cfg.Wait = cmp.Or(cfg.Wait, slotWait)
	cfg, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	return &Auditor{cfg: cfg, interval: cmp.Or(interval, DefaultInterval)}, nil
}

// Run audits every stream until ctx is canceled. Each has its own loop, so that an unresponsive
// database does not delay the others.
func (a *Auditor) Run(ctx context.Context, registered *sources.Follower) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { a.runStream(ctx, "") })
	running := map[string]context.CancelFunc{}
	for set := range registered.Follow(ctx) {
		var wanted []string
		for _, v := range set.Active() {
			if checkHasRows(v.Spec) == nil {
				wanted = append(wanted, v.Aggregate)
			}
		}
		for source, stop := range running {
			if !slices.Contains(wanted, source) {
				stop()
				delete(running, source)
			}
		}
		for _, source := range wanted {
			if running[source] == nil {
				streamCtx, stop := context.WithCancel(ctx)
				running[source] = stop
				loops.Go(func() { a.runStream(streamCtx, source) })
			}
		}
	}
}

func (a *Auditor) runStream(ctx context.Context, source string) {
	turns := loop.Loop{
		Name:     "audit delivery",
		Interval: a.interval,
		Timeout:  turnTimeout,
		LogOnly:  true, // a stalled audit is a finding
		Logger:   a.cfg.Logger.With("stream", StreamName(source)),
	}
	turns.Run(ctx, func(ctx context.Context) error { return a.RunOnce(ctx, source) })
}

// RunOnce runs one turn of the audit of a source, or of Ebb's own outbox if source is "". If the
// turn cannot finish, it stores the reason. It returns an error only if that reason is a failure, as
// opposed to a stream that is behind, stopped or unauditable.
func (a *Auditor) RunOnce(ctx context.Context, source string) error {
	err := a.runTurn(ctx, source)
	if err == nil || errors.Is(err, errSuperseded) || errors.Is(err, sagastore.ErrNoSource) {
		return nil
	}
	if ctx.Err() != nil {
		return err
	}
	o := obstacle{problem: err.Error()}
	if unauditable, ok := errors.AsType[*UnauditableError](err); ok {
		o = obstacle{problem: unauditable.Reason, fix: unauditable.SQL, unauditable: true, expected: true}
	}
	if stopped, ok := errors.AsType[stoppedError](err); ok {
		o.expected = true // the gap is the finding
		o.waiting = stopped.waiting
	}
	saveErr := o.save(ctx, a.cfg.Pool, source, a.stallAfter())
	if _, behind := errors.AsType[*SlotBehindError](err); behind || o.expected {
		return saveErr
	}
	return err
}

func (a *Auditor) stallAfter() time.Duration { return max(minStall, 3*a.interval) }

func (a *Auditor) runTurn(ctx context.Context, source string) error {
	spec, mappedAt, err := a.cfg.loadSource(ctx, source)
	if err != nil {
		return err
	}
	s, err := a.cfg.openStream(ctx, spec)
	if err != nil {
		return err
	}
	defer s.close(ctx)
	s.pacer.until = time.Now().Add(a.interval)
	t := &turn{stream: s, interval: a.interval, stallAfter: a.stallAfter()}
	since := latest(mappedAt, time.Now().Add(-DefaultWindow))
	if err := t.run(ctx, since); !errors.Is(err, errAwaitsRecovery) {
		return err
	}
	waiting, err := t.countWaiting(ctx, since)
	if err != nil { // whatever has stopped the stream may also prevent the count
		s.Logger.DebugContext(ctx, "audit: failed to count waiting rows", "stream", StreamName(source), "error", err)
	}
	return stoppedError{waiting}
}

// loadSource returns the file of an active source, or nil if source is "". mappedAt is when its ID or
// time field last changed, or zero. Older rows and records may not match the current file.
func (c Config) loadSource(ctx context.Context, source string) (spec *sources.Spec, mappedAt time.Time, err error) {
	if source == "" {
		return nil, time.Time{}, nil
	}
	set, err := sources.Load(ctx, c.Pool)
	if err != nil {
		return nil, time.Time{}, err
	}
	if current := set.Get(source); current.Number == 0 || current.Removed {
		return nil, time.Time{}, fmt.Errorf("%w: %s", sagastore.ErrNoSource, source)
	}
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		if spec != nil && (v.Fields.ID.String() != spec.Fields.ID.String() || v.Fields.Time.String() != spec.Fields.Time.String()) {
			mappedAt = v.AppliedAt
		}
		spec = v.Spec
	}
	return spec, mappedAt, nil
}

// StreamName names a source's stream in a message, or Ebb's own if source is "".
func StreamName(source string) string {
	if source == "" {
		return "Ebb's own outbox"
	}
	return "source " + source
}
