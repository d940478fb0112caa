package relay

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/sources"
)

// Supervisor runs a relay for each registered source that has a stream. It follows registrations,
// changes and removals. A failure stops only its source, which is retried until it is repaired.
type Supervisor struct {
	// Config describes the stream from Ebb's own database, which the supervisor does not run. Each
	// source's configuration is derived from it, including Admit.
	Config Config
	// Sources follows the sources that are registered in Ebb's database.
	Sources *sources.Follower
	// Filter, if not nil, reports whether to stream a source.
	Filter func(*sources.Spec) bool

	mu      sync.Mutex
	streams map[string]*supervised // by aggregate type; written only by Run
	workers sync.WaitGroup
}

// supervised is the stream of one version of a source.
type supervised struct {
	key   streamKey
	relay *Relay // nil if err is set
	err   error
	stop  context.CancelFunc
	done  chan struct{}
}

// streamKey changes whenever a stream must be restarted.
type streamKey struct {
	version      int
	dsn, problem string
}

// Run supervises the streams until ctx is canceled, waits for them to drain, and returns nil.
func (s *Supervisor) Run(ctx context.Context) error {
	s.Config = s.Config.withDefaults()
	defer s.workers.Wait()
	for set := range s.Sources.Follow(ctx) {
		s.follow(ctx, set)
	}
	return nil
}

// Healthy returns nil if the source is streaming. See [Relay.Healthy].
func (s *Supervisor) Healthy(aggregate string) error {
	s.mu.Lock()
	stream := s.streams[aggregate]
	s.mu.Unlock()
	switch {
	case stream == nil:
		return heartbeat.ErrStarting
	case stream.err != nil:
		return stream.err
	}
	return stream.relay.Healthy()
}

// Select returns the sources of set that the supervisor streams.
func (s *Supervisor) Select(set sources.Set) []*sources.Version {
	var selected []*sources.Version
	for _, v := range set.Active() {
		if v.HasStream() && (s.Filter == nil || s.Filter(v.Spec)) {
			selected = append(selected, v)
		}
	}
	return selected
}

// follow starts, replaces and stops streams to match set. It does not wait for any of them.
func (s *Supervisor) follow(ctx context.Context, set sources.Set) {
	next := map[string]*supervised{}
	for _, v := range s.Select(set) {
		cfg, err := s.config(set, v)
		key := streamKey{v.Number, cfg.DSN, fmt.Sprint(err)}
		stream := s.streams[v.Aggregate]
		if stream == nil || stream.key != key {
			stream = s.start(ctx, cfg, err, stream)
			stream.key = key
			if stream.err != nil {
				s.Config.Logger.ErrorContext(ctx, "relay: source is stopped", "source", v.Aggregate, "error", stream.err)
			}
		}
		next[v.Aggregate] = stream
	}
	for aggregate, stream := range s.streams {
		if next[aggregate] != stream {
			stream.stop()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.streams = next
}

func (s *Supervisor) config(set sources.Set, v *sources.Version) (Config, error) {
	cfg, err := s.Config.ForSource(v.Spec)
	if err != nil {
		return cfg, err
	}
	cfg.Logger = cfg.Logger.With("source", v.Aggregate)
	cfg.Earlier = EarlierSpecs(set, v)
	return cfg, nil
}

// EarlierSpecs returns the value of Config.Earlier for a version of a source.
func EarlierSpecs(set sources.Set, v *sources.Version) (earlier []*sources.Spec) {
	for _, old := range slices.Backward(set) {
		if old.Aggregate == v.Aggregate && old != v && old.HasStream() {
			earlier = append(earlier, old.Spec)
		}
	}
	return earlier
}

// start starts a stream once previous, which may be nil, has released the slot. If invalid is set,
// the stream only reports that error.
func (s *Supervisor) start(ctx context.Context, cfg Config, invalid error, previous *supervised) *supervised {
	stream := &supervised{err: invalid, done: make(chan struct{})}
	if invalid == nil {
		stream.relay, stream.err = New(cfg)
	}
	ctx, stream.stop = context.WithCancel(ctx)
	s.workers.Go(func() {
		defer close(stream.done)
		if previous != nil {
			<-previous.done
		}
		if stream.err == nil {
			_ = stream.relay.Serve(ctx) // Healthy reports the error
		}
	})
	return stream
}
