package outcomes

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

const (
	// maxPoll bounds the number of outcomes that are sent again after a crash.
	maxPoll = 100
	// concurrency is the maximum number of aggregates with a call in flight.
	concurrency = 8
	// restartDelay is the wait before a group that has stopped with an error starts again.
	restartDelay = 5 * time.Second
	// storeTimeout limits the time spent storing results, which continues during a shutdown.
	storeTimeout = 5 * time.Second
	// failureTTL is how long a failure is reported without another attempt, which happens when its
	// partition moves to another process. It exceeds the maximum timeout plus a rebalance.
	failureTTL = 2 * time.Minute
)

// webhook delivers the outcomes of one version of a source.
type webhook struct {
	cfg        Config
	source     *sources.Version
	since      time.Time // earlier outcomes are not sent
	group      string
	deliveries *prometheus.CounterVec
	stop       context.CancelFunc

	// setupErr is set if the webhook cannot run. Otherwise spec, sender and request are set.
	setupErr error
	spec     *config.Spec
	sender   *httpcall.Sender
	request  render.Request

	mu sync.Mutex
	// finished holds the records of the current poll that need no further call, and their dead
	// letters until those are stored, so that a retry of the poll does not send them again.
	finished map[sagastore.Position]*sagastore.DeadLetter
	// delayed holds the record keys of the current poll whose aggregates have a delayed outcome.
	delayed  map[string]bool
	failure  error
	failedAt time.Time
	retryAt  time.Time // from Retry-After
}

func newWebhook(cfg Config, source *sources.Version, since time.Time, deliveries *prometheus.CounterVec) *webhook {
	w := &webhook{
		cfg: cfg, source: source, since: since, group: cfg.Namespace.OutcomeGroup(source.Aggregate),
		deliveries: deliveries.MustCurryWith(prometheus.Labels{"source": source.Aggregate}),
		finished:   map[sagastore.Position]*sagastore.DeadLetter{},
		delayed:    map[string]bool{},
	}
	w.setupErr = w.setup()
	return w
}

func (w *webhook) setup() error {
	section, err := config.ParseStoredWebhook(w.source.File, w.source.Text)
	if err != nil {
		return err
	}
	if section == nil {
		return errors.New("outcomes must be a top-level key of " + w.source.File)
	}
	c := httpcall.FromSpec(section.Spec, w.cfg.Lookup, w.cfg.Logger)
	c.Concurrency = concurrency
	allowed, _ := w.cfg.Lookup.Env(httpcall.EnvAllowPrivate)
	c.AllowPrivate, err = httpcall.ParseAllowPrivate(allowed)
	if err != nil {
		return err
	}
	w.spec = section.Spec
	w.sender = httpcall.NewSender(c)
	w.request = render.Request{Method: "POST", URL: section.URL}
	for name := range section.Header {
		w.request.Header = append(w.request.Header, render.Header{Name: name, Value: section.Header.Get(name)})
	}
	return nil
}

// run consumes the saga topic until ctx is canceled. It outlasts errors, so that they affect no
// other source.
func (w *webhook) run(ctx context.Context) {
	env := w.cfg.WithLogAttrs("source", w.source.Aggregate)
	log := env.Logger
	if w.setupErr != nil {
		log.ErrorContext(ctx, "invalid outcome webhook", "error", w.setupErr)
		return
	}
	defer w.sender.Close()
	var retrying sync.WaitGroup
	defer retrying.Wait()
	retrying.Go(func() { w.retryDelayed(ctx, log) })
	// Runner.Err already reports failures, so keep the group from reporting them again.
	unreported := loop.WithHealth(ctx, &loop.Health{})
	var failing loop.Failure
	for {
		group, err := groupconsumer.New(groupconsumer.Config{
			Env: env, Group: w.group,
			Topics:  []string{env.Namespace.Topic(schemas.AggregateSaga)},
			MaxPoll: maxPoll, Skip: w.predates, Handle: w.handle,
			Losses: inbox.Losses{Store: w.cfg.Store, Group: w.group},
			Since:  func(context.Context) (time.Time, error) { return w.since, nil },
			Offsets: func(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
				return w.cfg.Store.Inbox.Offsets(ctx, w.group)
			},
		})
		if err == nil {
			err = group.Run(unreported)
		}
		w.observe(err)
		failing.Log(ctx, log, err, "outcome webhook stopped")
		if !sleep.For(ctx, restartDelay) {
			return
		}
	}
}

// handle delivers the outcomes in a poll and stores the offsets of those that are finished.
func (w *webhook) handle(ctx context.Context, topicIDs map[string][16]byte, records []*kgo.Record) error {
	err := w.throttled()
	if err == nil {
		err = w.deliver(ctx, records)
		err = errors.Join(err, w.storeProgress(ctx, topicIDs, records))
	}
	w.observe(err)
	if err == nil {
		clear(w.finished)
		clear(w.delayed)
	}
	return err
}

// storeProgress stores dead letters and offsets up to the first unfinished record of each partition.
func (w *webhook) storeProgress(ctx context.Context, topicIDs map[string][16]byte, records []*kgo.Record) error {
	poll := sagastore.Poll{Reader: sagastore.Reader{Name: w.group, TopicIDs: topicIDs}}
	blocked := map[int32]bool{}
	for _, r := range records {
		at := inbox.PositionOf(r)
		letter, finished := w.finished[at]
		blocked[r.Partition] = blocked[r.Partition] || !finished
		if !blocked[r.Partition] {
			poll.Records = append(poll.Records, sagastore.Record{Position: at, DeadLetter: letter, Skip: letter == nil})
		}
	}
	if len(poll.Records) == 0 {
		return nil
	}
	// Storing progress during a shutdown avoids duplicates after the restart.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	if _, err := w.cfg.Store.Inbox.Ingest(ctx, poll); err != nil {
		return err
	}
	for _, r := range poll.Records {
		w.finished[r.Position] = nil // storing it again could revive an outcome that has been delivered since
	}
	return nil
}

// finish marks a record as needing no further call. letter is nil unless it is a dead letter.
func (w *webhook) finish(r *kgo.Record, letter *sagastore.DeadLetter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.finished[inbox.PositionOf(r)] = letter
	if letter != nil && letter.Webhook != "" {
		w.delayed[string(r.Key)] = true
	}
}

// isDelayed reports whether an earlier outcome of the record's aggregate is delayed.
func (w *webhook) isDelayed(r *kgo.Record) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.delayed[string(r.Key)]
}

// throttle suspends calls for the duration that the service asked for.
func (w *webhook) throttle(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at := time.Now().Add(d); at.After(w.retryAt) {
		w.retryAt = at
	}
}

// throttled returns the latest failure while calls are suspended.
func (w *webhook) throttled() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Now().Before(w.retryAt) {
		return w.failure
	}
	return nil
}

func (w *webhook) observe(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failure = err
	w.failedAt = time.Now()
}

// err returns the reason outcomes cannot be delivered, or nil.
func (w *webhook) err() error {
	if w.setupErr != nil {
		return w.setupErr
	}
	_, err := w.spec.Resolve(w.cfg.Lookup)
	if err != nil && !w.source.Removed { // a removed source needs its variables only if it has another outcome
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.failedAt) > failureTTL {
		return nil
	}
	return w.failure
}
