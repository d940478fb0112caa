package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/producer/outcome"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Config configures a Recovery. All fields are required, except that the zero Envelope is that of Ebb's own records.
type Config struct {
	Pool     *pgxpool.Pool
	Store    *sagastore.Store
	Orders   *postgres.Store
	Codec    *schemas.Codec
	Identity dbidentity.Config
	Envelope inbox.Envelope
	// Stream restores the way from the outboxes to Kafka.
	Stream func(ctx context.Context) error
	// Resolve returns the undo of a step from the destination's file, if the step's event does not have it.
	Resolve func(ctx context.Context, step sagastore.OpenStep, reply *sagastore.Response) sagastore.Resolution
	// InFlight is how long a request that was sent may still take effect.
	InFlight time.Duration
	// NothingLost states that the server kept every commit, so that no step is in doubt. Apply refuses it if Kafka shows otherwise.
	NothingLost bool
	// Who and Reason are stored.
	Who, Reason string
	Logger      *slog.Logger
}

// ErrContradicted means that the database was set back, although Config.NothingLost is set.
var ErrContradicted = errors.New("something was lost, since Kafka knows more than this database: leave --nothing-lost out")

// Report is the result of a comparison or a recovery.
type Report struct {
	// Reason says why roles do not start. Empty: they do, and there is nothing to recover.
	Reason string `json:"reason"`
	Server string `json:"server"`
	// Events counts the lost events by topic, and Orders the orders among them.
	Events map[string]int `json:"events"`
	Orders int            `json:"orders"`
	// Gaps describe records that Kafka has deleted before this database knew of them. What they said is lost.
	Gaps []string `json:"gaps"`
	// Losses lists what cannot be restored.
	Losses []Loss `json:"losses"`
	Done   *Done  `json:"done,omitempty"`

	state dbidentity.State
	lost  *history
}

// Done is what Apply did.
type Done struct {
	OrdersWritten int `json:"ordersWritten"`
	// IDsTaken are the ids of lost orders that other orders have here. The lost ones are not written.
	IDsTaken []int64 `json:"idsTaken"`
	// InDoubt counts the steps that may have happened, and Parked those of them that wait for a person.
	InDoubt int `json:"inDoubt"`
	Parked  int `json:"parked"`
	// WithoutOrder and WithoutSaga count the lost orders that are still missing, and those without a saga. Both are zero after a recovery that
	// has restored everything.
	WithoutOrder int `json:"withoutOrder"`
	WithoutSaga  int `json:"withoutSaga"`
}

// Complete reports whether everything that was lost is restored.
func (r *Report) Complete() bool {
	return len(r.Gaps) == 0 && len(r.Losses) == 0 && (r.Done == nil || r.Done.WithoutOrder == 0 && r.Done.WithoutSaga == 0)
}

// Recovery compares the database with Kafka and restores it. Create it with Open, and close it after use.
type Recovery struct {
	cfg      Config
	identity *dbidentity.Recovery
	client   *kgo.Client
	admin    *kadm.Client
}

// Open connects to the database and to Kafka.
func Open(ctx context.Context, cfg Config) (*Recovery, error) {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(cfg.Identity.Brokers...), kgo.ClientID("ebb-recover"), kgo.FetchMaxWait(500 * time.Millisecond), kgo.KeepControlRecords(),
	}, cfg.Identity.Options...)...)
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	identity, err := dbidentity.OpenRecovery(ctx, cfg.Identity)
	if err != nil {
		client.Close()
		return nil, err
	}
	return &Recovery{cfg, identity, client, kadm.NewClient(client)}, nil
}

// Close releases the lock on the database.
func (r *Recovery) Close() {
	r.client.Close()
	r.identity.Close()
}

// Look compares the database with Kafka. It changes nothing.
func (r *Recovery) Look(ctx context.Context) (*Report, error) {
	state, err := r.identity.Look(ctx)
	if err != nil {
		return nil, err
	}
	out := &Report{state: state, Server: state.Server.String(), Events: map[string]int{}, Gaps: []string{}}
	if state.Refused == nil {
		return out, nil
	}
	out.Reason = state.Refused.What
	if out.lost, err = r.lost(ctx); err != nil {
		return nil, err
	}
	out.Events, out.Orders, out.Gaps = out.lost.events, len(out.lost.created), out.lost.gaps
	return out, nil
}

// Apply runs the recovery described in the package comment, if there is a reason for it.
func (r *Recovery) Apply(ctx context.Context) (*Report, error) {
	out, err := r.Look(ctx)
	if err != nil || out.Reason == "" {
		return out, err
	}
	if err := r.identity.Lock(ctx); err != nil {
		return nil, err
	}
	if out, err = r.Look(ctx); err != nil { // what the last role has written is known now
		return nil, err
	}
	id, err := r.begin(ctx, out)
	if err == nil {
		err = failpoint.Hit("recover.begun")
	}
	if err != nil {
		return out, err
	}
	out.Done = &Done{IDsTaken: []int64{}}
	for _, part := range []struct {
		name string
		run  func(ctx context.Context, out *Report, id *dbidentity.Identity) error
	}{
		{"stream", func(ctx context.Context, _ *Report, _ *dbidentity.Identity) error { return r.cfg.Stream(ctx) }},
		{"ids", r.ids}, {"orders", r.orders}, {"sagas", r.sagas}, {"results", r.results}, {"groups", r.groups},
	} {
		r.cfg.Logger.InfoContext(ctx, "recovery", "part", part.name)
		if err := part.run(ctx, out, id); err != nil {
			return out, fmt.Errorf("restore %s: %w", part.name, err)
		}
		if err := failpoint.Hit("recover." + part.name); err != nil {
			return out, err
		}
	}
	if err := r.count(ctx, out); err != nil {
		return out, err
	}
	return out, r.identity.Finish(ctx, *id)
}

// begin records the recovery with the time from which on the database has forgotten what was called. It has forgotten nothing if only Kafka was
// lost.
func (r *Recovery) begin(ctx context.Context, out *Report) (*dbidentity.Identity, error) {
	if r.cfg.NothingLost && (len(out.Events) > 0 || out.state.Refused.Code == dbidentity.SetBack) {
		return nil, ErrContradicted
	}
	var from time.Time
	if !r.cfg.NothingLost && out.state.Refused.Code != dbidentity.OtherKafka {
		if err := r.cfg.Pool.QueryRow(ctx, "SELECT coalesce(max(updated_at), 'epoch') FROM ebb.offsets").Scan(&from); err != nil {
			return nil, fmt.Errorf("read the time of the last change: %w", err)
		}
	}
	return r.identity.Begin(ctx, out.state, from, time.Now().Add(r.cfg.InFlight), r.cfg.Who, r.cfg.Reason)
}

// gap is how many ids are left out after the highest in Kafka: those of orders whose events have not reached it.
const gap = 1000

// ids moves the sequences beyond the numbers in Kafka.
func (r *Recovery) ids(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	if id.From.IsZero() {
		return nil
	}
	_, err := r.cfg.Pool.Exec(ctx, "SELECT setval('ebb.completion', greatest(nextval('ebb.completion'), $1::bigint) + 1024 * $2::bigint)", out.lost.seq, gap)
	if err != nil {
		return fmt.Errorf("move the sequence of completions: %w", err)
	}
	_, err = r.cfg.Orders.SkipIDs(ctx, out.lost.topID, gap)
	return err
}

// orders writes the lost orders.
func (r *Recovery) orders(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	done, err := r.cfg.Orders.Rebuild(ctx, out.lost.orders)
	out.Done.OrdersWritten, out.Done.IDsTaken = done.Written, done.Taken
	return err
}

// outcomeLag is how many records of a partition the order service may have been behind when the database was in its state.
const outcomeLag = 10_000

// groups lets the consumer groups go on at the offsets in the database. The order service stores none: it reads the outcomes of sagas again, from
// before the loss.
func (r *Recovery) groups(ctx context.Context, _ *Report, _ *dbidentity.Identity) error {
	listed, err := r.admin.ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("list consumer groups: %w", err)
	}
	var stored []string
	for _, g := range listed.Groups() {
		if strings.HasPrefix(g, "ebb.") && g != outcome.Group {
			stored = append(stored, g)
		}
	}
	if err := groupconsumer.Delete(ctx, r.admin, stored...); err != nil {
		return err
	}
	noted, err := r.cfg.Store.Offsets(ctx, dbidentity.Ends)
	if err != nil {
		return err
	}
	ends, err := topics.Offsets(ctx, r.admin.ListEndOffsets, schemas.TopicSaga)
	if err != nil {
		return err
	}
	from := kadm.Offsets{}
	ends.Each(func(end kadm.ListedOffset) {
		at := noted[sagastore.TopicPartition{Topic: end.Topic, Partition: end.Partition}].Next
		from.AddOffset(end.Topic, end.Partition, max(0, min(at, end.Offset)-outcomeLag), -1)
	})
	return groupconsumer.Alone(ctx, func() error { return r.admin.CommitAllOffsets(ctx, outcome.Group, from) })
}

// count counts the lost orders that are still missing here, and those without a saga. Without destinations no order has one.
func (r *Recovery) count(ctx context.Context, out *Report) error {
	err := r.cfg.Pool.QueryRow(ctx, `SELECT count(*) FILTER (WHERE NOT EXISTS (SELECT FROM orders.orders o WHERE o.created_event = i.id)),
		count(*) FILTER (WHERE EXISTS (SELECT FROM ebb.destinations) AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = i.id)) FROM unnest($1::uuid[]) AS i (id)`, out.lost.created).
		Scan(&out.Done.WithoutOrder, &out.Done.WithoutSaga)
	if err != nil {
		return fmt.Errorf("count the restored orders: %w", err)
	}
	return nil
}
