package outcomes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Decoder decodes Ebb's own event types, as *schemas.Codec does.
type Decoder interface {
	DecodeMessage(ctx context.Context, value []byte) (schemas.Event, error)
}

// Config configures a Runner. All fields except Registerer are required.
type Config struct {
	process.Env
	Store   *sagastore.Store
	Decoder Decoder
	// Lookup resolves addresses and credentials, and EBB_ALLOW_PRIVATE.
	Lookup     config.Lookup
	Registerer prometheus.Registerer
}

// Runner delivers the outcomes of every source that has a webhook. Create it with NewRunner.
type Runner struct {
	cfg        Config
	deliveries *prometheus.CounterVec

	mu       sync.Mutex
	webhooks map[string]*webhook // by aggregate type
}

// NewRunner returns a Runner. It does not connect.
func NewRunner(cfg Config) *Runner {
	return &Runner{cfg: cfg, webhooks: map[string]*webhook{}, deliveries: promauto.With(cfg.Registerer).NewCounterVec(prometheus.CounterOpts{
		Name: "ebb_outcome_deliveries_total", Help: "Attempts to deliver an outcome, by result: delivered, failed, rejected or expired.",
	}, []string{"source", "result"})}
}

// Run follows the registered sources until ctx is canceled, and then returns nil.
func (r *Runner) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for set := range r.cfg.Store.Definitions.SourceFollower().Follow(ctx) {
		r.update(ctx, set, &running)
	}
	return nil
}

// update starts and stops webhooks to match set.
func (r *Runner) update(ctx context.Context, set sources.Set, running *sync.WaitGroup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for aggregate, w := range r.webhooks {
		if set.Get(aggregate).Number != w.source.Number {
			w.stop()
			delete(r.webhooks, aggregate)
		}
	}
	for _, v := range set.Latest() { // the sagas of a removed source still finish
		since, enabled := set.WebhookSince(v.Aggregate)
		if !enabled || r.webhooks[v.Aggregate] != nil {
			continue
		}
		w := newWebhook(r.cfg, v, since, r.deliveries)
		r.webhooks[v.Aggregate] = w
		var webhookCtx context.Context
		webhookCtx, w.stop = context.WithCancel(ctx)
		running.Go(func() { w.run(webhookCtx) })
	}
}

// Err returns an error that names each source whose outcomes cannot be delivered, or nil.
func (r *Runner) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var problems []error
	for _, aggregate := range slices.Sorted(maps.Keys(r.webhooks)) {
		if err := r.webhooks[aggregate].err(); err != nil {
			problems = append(problems, fmt.Errorf("outcomes of source %s are delayed: %w", aggregate, err))
		}
	}
	return errors.Join(problems...)
}
