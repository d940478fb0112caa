package republish

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/sources"
)

// Find sets Report.Reasons from the state of the source's table, slot and topic. It reads no rows and
// changes nothing. connectorLSN is the offset of the source's Debezium connector, or 0.
func (s *Source) Find(ctx context.Context, connectorLSN uint64) (err error) {
	if s.conn == nil {
		s.outbox.Gaps, err = cdc.OpenGaps(ctx, s.cfg.Pool)
		s.outbox.Gaps = s.outbox.Gaps.Of(s.spec.Aggregate)
	} else {
		err = s.findTable(ctx)
	}
	if err != nil {
		return err
	}
	s.Report.Reasons = s.outbox.Gaps.Reasons()
	reason, err := lostSourceTopic(ctx, s.cfg, s.spec)
	s.lose(cdc.Gap{Cause: cdc.TopicLost, Reason: reason})
	if err != nil {
		return err
	}
	if s.conn == nil {
		return nil
	}
	if err := s.findSlot(ctx, connectorLSN); err != nil {
		return err
	}
	if s.backfill() {
		s.lose(cdc.Gap{Cause: cdc.Requested, Reason: "a backfill was requested"})
	}
	if !s.cfg.Since.IsZero() && len(s.Report.Reasons) == 0 {
		if !s.outbox.Start.IsZero() { // otherwise every row requires a decision
			s.since = s.cfg.Since
		}
		s.lose(cdc.Gap{Cause: cdc.Requested, Reason: reasonRequested})
	}
	return nil
}

// lose adds a loss to the gap, unless its reason is empty.
func (s *Source) lose(loss cdc.Gap) {
	if loss.Reason == "" || loss.Cause != cdc.Requested && s.outbox.Gaps.Has(loss.Cause) {
		return
	}
	loss.Source = s.spec.Aggregate
	s.outbox.Gaps = append(s.outbox.Gaps, loss)
	s.Report.Reasons = s.outbox.Gaps.Reasons()
}

func (s *Source) findTable(ctx context.Context) (err error) {
	s.outbox, err = cdc.ReadOutbox(ctx, s.cfg.Pool, s.conn, s.spec, s.cfg.Slot)
	if err != nil {
		return err
	}
	o := s.outbox
	if !o.Exists() {
		return fmt.Errorf("table %s does not exist; recreate it, or run %s if it is retired",
			s.spec.Outbox.Table, suggest.ForceRemoveSource(s.spec.Aggregate).Code())
	}
	return relay.CheckTable(ctx, s.conn, s.spec)
}

func (s *Source) findSlot(ctx context.Context, connectorLSN uint64) error {
	lose := func(reason string) {
		s.lose(cdc.Gap{Cause: cdc.SlotLost, Reason: "slot " + s.relay.Slot + " " + reason})
	}
	unusable, err := cdc.UnusableReason(ctx, s.relay.DSN, cdc.Config{Slot: s.relay.Slot, Publication: s.relay.Publication})
	if err != nil {
		return err
	}
	// A slot cannot decode rows from a time at which its publication did not exist, nor the columns
	// that it omitted.
	s.dropSlot = unusable != "" || s.outbox.PublicationReplaced() || s.outbox.Publication.Defect.OmitsColumns
	if unusable != "" {
		lose("is unusable: " + unusable)
	}
	stream, err := relay.Check(ctx, s.relay, connectorLSN)
	if err != nil {
		return err
	}
	for _, g := range stream.Found {
		s.lose(g)
	}
	return nil
}

// Verify compares the rows of a source in which Find saw nothing wrong with its events. It finds
// losses that left no other trace, such as a restore after which the WAL has caught up.
func (s *Source) Verify(ctx context.Context) error {
	if s.conn == nil || s.spec.Outbox.RowsDeleted() || len(s.Report.Reasons) > 0 {
		return nil
	}
	if err := s.Preview(ctx); err != nil {
		return err
	}
	r := s.Report
	s.resetReport()
	if len(r.Lost) > 0 {
		s.lose(cdc.Gap{Cause: cdc.RowsVanished, Reason: "the table has lost events"})
	}
	if r.Events+len(r.Held) == 0 || len(r.Lost) > 0 {
		return nil
	}
	// The rows may only be in flight, and the audit waits for the slot to confirm them.
	cfg := audit.Config{Env: s.cfg.Env, Decoder: s.cfg.Decoder, Source: s.spec.Aggregate, Wait: 10 * time.Second}
	report, err := audit.Run(ctx, cfg, r.horizon)
	if err != nil {
		return err
	}
	for _, skipped := range report.Skipped {
		s.Report.note("its rows were not compared with its topic: %s", skipped.Reason)
	}
	if report.Lost() > 0 {
		s.lose(cdc.Gap{Cause: cdc.RowsMissing, Reason: "rows are missing from topic " + s.spec.Topic(s.relay.Namespace)})
	}
	return nil
}

// lostSourceTopic describes the loss of a source's topic, or returns "". An external topic may not
// have been created yet, so only stored offsets prove its loss.
func lostSourceTopic(ctx context.Context, cfg Config, spec *sources.Spec) (string, error) {
	deleted, changed, err := inspectTopics(ctx, cfg, spec.Topic(cfg.Namespace))
	changes := strings.Join(changed, "; ")
	if err != nil {
		return changes, err
	}
	if len(deleted) == 0 {
		return changes, nil
	}
	lost := spec.HasStream()
	if !lost {
		err = cfg.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.offsets WHERE topic = $1)", spec.Topic(cfg.Namespace)).Scan(&lost)
	}
	if err != nil {
		return "", err
	}
	if !lost {
		return "", nil
	}
	return "topic " + spec.Topic(cfg.Namespace) + " is missing", nil
}

// MarkSources records the gaps of sources before a recovery of Ebb's database removes the evidence:
// those whose topic is lost and, if restored is set, those whose table is in that database.
func MarkSources(ctx context.Context, cfg Config, restored bool) error {
	for _, spec := range cfg.SourceSpecs() {
		reason, err := lostSourceTopic(ctx, cfg, spec)
		if err == nil && reason != "" {
			err = cdc.RecordGap(ctx, cfg.Pool, cdc.Gap{Source: spec.Aggregate, Cause: cdc.TopicLost, Reason: reason})
		}
		if err == nil && restored && spec.HasStream() && spec.Outbox.Database == "" {
			err = cdc.RecordGap(ctx, cfg.Pool, cdc.Gap{Source: spec.Aggregate, Cause: cdc.Moved, Reason: cdc.MovedReason})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// SourceSpecs returns the active sources, each of which is recovered separately from Ebb's own
// stream.
func (c Config) SourceSpecs() (specs []*sources.Spec) {
	for _, v := range c.Sources.Active() {
		specs = append(specs, v.Spec)
	}
	return specs
}

func isDenied(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "42501" // insufficient_privilege
}
