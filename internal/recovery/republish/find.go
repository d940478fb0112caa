package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// keySince is the key of the gap that an operator's request to republish causes.
const keySince = "since"

// marksRun reports whether a gap only says that a recovery is unfinished.
func marksRun(g cdc.Gap) bool { return g.Cause == cdc.Requested && g.Key == "" }

// requestedSince returns the time from which an operator has asked for rows to be republished, or zero.
func requestedSince(gaps cdc.Gaps) time.Time {
	return slices.DeleteFunc(gaps.With(cdc.Requested), func(g cdc.Gap) bool { return g.Key != keySince }).From()
}

// Find sets Report.Reasons from the stream's open gaps and the state of its table, slot and topics. It
// reads no rows and changes nothing. connectorLSN is the offset of the stream's Debezium connector, or 0.
func (s *Stream) Find(ctx context.Context, connectorLSN uint64) (err error) {
	if err := s.connect(ctx); err != nil {
		return err
	}
	s.outbox, err = s.kind.readOutbox(ctx)
	if err != nil {
		return err
	}
	s.Report.Reasons = s.outbox.Gaps.Reasons()
	s.Report.Detected = len(s.outbox.Gaps) > 0
	if err := s.kind.find(ctx); err != nil {
		return err
	}
	if !s.HasTable() {
		return nil
	}
	if wait := s.outbox.Slot.StandbyWait(); wait != "" && s.outbox.Slot.Usable() { // reading the slot would wait too
		return fmt.Errorf("%s; %s", wait, cdc.StandbyFix)
	}
	if err := s.findUnusableSlot(ctx); err != nil {
		return err
	}
	if err := s.compareWithReader(ctx, connectorLSN); err != nil {
		return err
	}
	if _, lost := s.cfg.LostPeriods[s.Report.Source]; lost {
		s.lose(cdc.Gap{Cause: cdc.TopicLost, Reason: "its topic has lost records that Ebb's database lacks too"})
	}
	return s.findRequests()
}

// findRequests adds a gap for a request to send rows that no loss calls for.
func (s *Stream) findRequests() error {
	isBackfill := slices.Contains(s.cfg.Backfill, s.Report.Source)
	since := s.cfg.Since
	switch {
	case isBackfill && !since.IsZero() && !s.outbox.Dated():
		return errors.New("--since cannot limit a backfill, because fields.time is missing or has no time zone; send all rows or none")
	case isBackfill:
		s.lose(cdc.Gap{Cause: cdc.Requested, Key: cdc.KeyBackfill, Reason: "a backfill was requested", From: since})
	case !since.IsZero():
		s.lose(cdc.Gap{Cause: cdc.Requested, Key: keySince, Reason: "republishing was requested", From: since})
	}
	return nil
}

// Slot returns the state in which Find saw the stream's slot.
func (s *Stream) Slot() cdc.Slot { return s.outbox.Slot }

// lose adds a gap, unless its reason is empty or its cause is known already.
func (s *Stream) lose(g cdc.Gap) {
	if g.Reason == "" || g.Cause != cdc.Requested && s.outbox.Gaps.Has(g.Cause) {
		return
	}
	g.Source = s.Report.Source
	s.outbox.Gaps = append(s.outbox.Gaps, g)
	s.Report.Reasons = s.outbox.Gaps.Reasons()
	s.Report.Detected = s.Report.Detected || g.Key != keySince
}

// findExpiredRecords finds the records that Kafka has deleted while no service was running to see it.
func (s *Stream) findExpiredRecords(ctx context.Context) error {
	if s.outbox.Gaps.Has(cdc.TopicLost) {
		return nil
	}
	client, err := s.cfg.Kafka.NewClient()
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	losses, err := inbox.FindLosses(ctx, s.cfg.Store, client)
	if err != nil {
		return err
	}
	s.expired = slices.DeleteFunc(losses, func(l inbox.Loss) bool { return l.Source != s.Report.Source })
	for _, l := range s.expired {
		s.lose(cdc.Gap{Cause: cdc.RecordsExpired, Reason: "Kafka deleted records of " + l.Partition.Topic + " before they were read"})
	}
	return nil
}

// findUnusableSlot adds a gap if the slot cannot deliver its next change, and sets damaged.
func (s *Stream) findUnusableSlot(ctx context.Context) error {
	o := s.outbox
	unusable, err := cdc.UnusableReason(ctx, s.relay.DSN, cdc.Config{Slot: o.Stream.Slot, Publication: o.Stream.Publication})
	if err != nil {
		return err
	}
	s.damaged = o.Slot.Usable() && (unusable != "" || o.Gaps.Has(cdc.Unpublished) || o.PublicationReplaced())
	if unusable != "" {
		s.lose(cdc.Gap{Cause: cdc.SlotLost, Reason: "slot " + o.Stream.Slot + " is unusable: " + unusable, From: o.Record.StreamedUntil})
	}
	return nil
}

// compareWithReader compares the server and the slot with the reader's position, which is kept in Kafka.
func (s *Stream) compareWithReader(ctx context.Context, connectorLSN uint64) error {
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
//
// A row that Kafka lacks counts as missing only once the slot has passed it. awaitReader allows a few
// seconds for that even if the slot has no reader yet.
func (s *Stream) Verify(ctx context.Context, awaitReader bool) error {
	return s.kind.verify(ctx, awaitReader)
}

func (s *sourceStream) verify(ctx context.Context, awaitReader bool) error {
	if !s.HasTable() || s.spec.Outbox.RowsDeleted() || len(s.Report.Reasons) > 0 {
		return nil
	}
	if err := s.Preview(ctx); err != nil {
		return err
	}
	r := s.Report
	s.resetReport()
	if r.Prior > 0 {
		s.Report.note("%d rows predate the source and are not sent; %s shows what sending them would do",
			r.Prior, suggest.BackfillAll(r.Source).DryRun().Code())
	}
	if len(r.Lost) > 0 {
		s.lose(cdc.Gap{Cause: cdc.RowsVanished, Reason: "the table has lost events"})
	}
	if r.Events+len(r.Held) == 0 || len(r.Lost) > 0 {
		return nil
	}
	// The rows may only be in flight, and the audit waits for the slot to confirm them.
	cfg := audit.Config{Env: s.cfg.Env, Decoder: s.cfg.Decoder, Source: s.spec.Aggregate, Wait: 10 * time.Second, SkipUnread: !awaitReader}
	report, err := audit.Run(ctx, cfg, r.horizon)
	if err != nil {
		return err
	}
	for _, skipped := range report.Skipped {
		s.Report.note("its rows were not compared with its topic: %s", skipped.Reason)
	}
	missing := slices.DeleteFunc(report.Missing, func(m audit.Missing) bool { return m.Expired })
	if len(missing) > 0 { // they are in order
		reason := "rows are missing from topic " + s.topic()
		s.lose(cdc.Gap{Cause: cdc.RowsMissing, Reason: reason, From: missing[0].CreatedAt})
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
	return pgsession.ErrorCode(err) == "42501" // insufficient_privilege
}
