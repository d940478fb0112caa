package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Config configures a recovery of the stream. Env and Topics are required.
type Config struct {
	process.Env
	// Sources holds the registered sources.
	Sources sources.Set
	// Topics lists the topics of Ebb's own stream. Other topics that destinations read are checked as
	// well.
	Topics []topics.Spec
	// Since forces rows from this time on to be republished, regardless of what Find detects. If it
	// is zero, Find determines the time.
	Since time.Time
	// ConnectorLSN is the WAL position up to which Debezium has published, or 0 if unknown.
	ConnectorLSN uint64

	// The remaining fields apply only to a [Source], which requires Store and Decoder.
	Store   *sagastore.Store
	Decoder inbox.Decoder
	Decisions
	// NothingLost asserts that the source's database has kept every commit, and AcceptLoss finishes its
	// recovery despite the listed losses.
	NothingLost, AcceptLoss bool
}

// Loss describes what was lost between the outboxes and Kafka.
type Loss struct {
	// Reasons describes each loss. If it is empty, nothing is republished.
	Reasons []string `json:"lost"`
	// Since is the time from which rows are republished. The zero time selects all rows.
	Since time.Time `json:"since"`
	// ExpiredBefore is set if Since predates the oldest rows that retention has kept in ebb.outbox.
	// Earlier events of Ebb were published once, and cannot be republished.
	ExpiredBefore time.Time `json:"expiredBefore,omitzero"`
	// Events is the number of events republished.
	Events int `json:"events"`

	// Moved reports whether the stream must be accepted on another server, even if nothing was lost.
	Moved bool `json:"-"`

	slot bool // the slot has to be dropped
}

// commitMargin allows for long-running transactions, whose rows are older than their commit.
const commitMargin = 24 * time.Hour

// Find returns what was lost. It changes nothing.
func Find(ctx context.Context, cfg Config) (Loss, error) {
	l := Loss{Reasons: []string{}}
	stream, err := relay.Check(ctx, relay.Config{Env: cfg.Env}, cfg.ConnectorLSN)
	if err != nil {
		return l, err
	}
	until := stream.Record.StreamedUntil
	if len(stream.Gaps) > 0 && stream.Gaps.From().Before(until) {
		until = stream.Gaps.From()
	}
	if !until.IsZero() {
		l.Since = until.Add(-commitMargin)
	}
	// A slot that moved with its database still holds the unpublished rows.
	l.Moved = stream.Gaps.Has(cdc.Moved)
	l.Reasons = slices.DeleteFunc(stream.Gaps, func(g cdc.Gap) bool { return g.Cause == cdc.Moved }).Reasons()
	l.slot = stream.PublicationReplaced() || stream.Publication.Defect.OmitsColumns
	unusable, err := cdc.UnusableReason(ctx, cfg.DSN, cdc.Config{Slot: cfg.Slot})
	if err != nil {
		return l, err
	}
	if unusable != "" {
		l.slot = true
		l.Reasons = append(l.Reasons, "slot "+cfg.Slot+" is unusable: "+unusable)
	}
	deleted, changed, err := lostTopics(ctx, cfg)
	if err != nil {
		return l, err
	}
	if len(deleted) > 0 {
		changed = append(changed, "missing topics: "+strings.Join(deleted, ", "))
	}
	if len(changed) > 0 {
		l.Reasons = append(l.Reasons, changed...)
		l.Since = time.Now().Add(-longestRetention(cfg.Topics))
	}
	if !cfg.Since.IsZero() {
		if len(l.Reasons) == 0 || cfg.Since.Before(l.Since) {
			l.Since = cfg.Since
		}
		l.Reasons = append(l.Reasons, reasonRequested)
	}
	err = l.findExpired(ctx, cfg.Pool)
	return l, err
}

func (l *Loss) findExpired(ctx context.Context, db pgsession.Database) error {
	var horizon time.Time
	if err := db.QueryRow(ctx, "SELECT outbox_horizon FROM ebb.retention").Scan(&horizon); err != nil {
		return fmt.Errorf("read retention state: %w", err)
	}
	if len(l.Reasons) > 0 && horizon.Unix() > 0 && l.Since.Before(horizon) {
		l.ExpiredBefore = horizon.UTC()
	}
	return nil
}

// Preview counts the rows that Run would republish. It changes nothing.
func Preview(ctx context.Context, cfg Config, loss *Loss) error {
	if len(loss.Reasons) == 0 {
		return nil
	}
	err := cfg.Pool.QueryRow(ctx, "SELECT count(*) FROM ebb.outbox WHERE created_at >= $1", loss.Since).Scan(&loss.Events)
	if err != nil {
		return fmt.Errorf("count rows of ebb.outbox: %w", err)
	}
	return nil
}

// store persists the loss, so that Find still reports it if the recovery is killed.
func (l *Loss) store(ctx context.Context, cfg Config) error {
	until := l.Since
	if !until.IsZero() {
		until = until.Add(commitMargin)
	}
	return cdc.RecordGap(ctx, cfg.Pool, cdc.Gap{Cause: cdc.SlotLost, Reason: strings.Join(l.Reasons, "; "), From: until})
}

// createTopics creates missing topics, including those for which the outboxes have no events.
func createTopics(ctx context.Context, cfg Config) error {
	others, err := otherTopics(ctx, cfg)
	if err != nil {
		return err
	}
	for _, spec := range cfg.SourceSpecs() {
		if spec.HasStream() {
			others = append(others, cfg.eventTopic(spec.Topic(cfg.Namespace)))
		}
	}
	_, err = topics.Ensure(ctx, cfg.Kafka, append(others, cfg.Topics...))
	return err
}

// Run republishes the lost events and allows the relay to resume from the slot. Nothing may read
// the slot until Run returns. Call [MarkSources] first.
func Run(ctx context.Context, cfg Config, loss *Loss) error {
	if len(loss.Reasons) > 0 {
		if err := restore(ctx, cfg, loss); err != nil {
			return err
		}
	} else if err := createTopics(ctx, cfg); err != nil {
		return err
	}
	if err := failpoint.Hit("republish.sent"); err != nil {
		return err
	}
	if err := relay.Accept(ctx, relay.Config{Env: cfg.Env}); err != nil {
		return err
	}
	now, err := cdc.Observe(ctx, cfg.Pool, cdc.OwnStream(cfg.Slot))
	if err != nil {
		return err
	}
	if err := cdc.Accept(ctx, cfg.Pool, now, cdc.Repaired); err != nil {
		return err
	}
	return cdc.CloseGapsOf(ctx, cfg.Pool, "", cdc.Repaired)
}

func restore(ctx context.Context, cfg Config, loss *Loss) (err error) {
	stream, err := cdc.Observe(ctx, cfg.Pool, cdc.OwnStream(cfg.Slot))
	if err != nil {
		return err
	}
	if stream.Slot.Active() {
		return errors.New("the replication slot is in use; stop all services and retry")
	}
	if err := loss.store(ctx, cfg); err != nil {
		return err
	}
	if err := createTopics(ctx, cfg); err != nil {
		return err
	}
	if loss.slot {
		if err := cdc.DropSlot(ctx, cfg.Pool, cfg.Slot); err != nil {
			return err
		}
	}
	if err := stream.RepairPublication(ctx, cfg.Pool); err != nil {
		return err
	}
	if err := ensureSlot(ctx, cfg); err != nil {
		return err
	}
	if err := failpoint.Hit("republish.slot"); err != nil {
		return err
	}
	loss.Events, err = relay.Republish(ctx, relay.Config{Env: cfg.Env}, loss.Since)
	if err != nil {
		return err
	}
	return resetOffsets(ctx, cfg, func(string) bool { return true }) // last, because the offsets are the evidence of a lost topic
}

// ensureSlot creates the slot if there is none. From then on every row is in the slot or visible to
// relay.Republish.
func ensureSlot(ctx context.Context, cfg Config) error {
	conn, err := pgsession.Connect(ctx, cfg.DSN, "ebb-recover")
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	_, err = cdc.Setup(ctx, conn, cdc.Config{Slot: cfg.Slot})
	return err
}
