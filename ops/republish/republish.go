package republish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Config configures the repair of a stream. Env, Store, Decoder and Topics are required.
type Config struct {
	process.Env
	Store   *sagastore.Store
	Decoder inbox.Decoder
	// Sources holds the registered sources.
	Sources sources.Set
	// Topics lists the topics of Ebb's own stream. Other topics that destinations read are checked as
	// well.
	Topics []topics.Spec
	// Since, unless it is zero, requests that rows from this time on be republished even without a gap.
	Since time.Time
	Decisions
	// LostPeriods replaces the stored periods of these sources, to preview a recovery that has not stored
	// them yet.
	LostPeriods map[string]sagastore.LostPeriod
	// NothingLost asserts that the table's database has kept every commit, and AcceptLoss finishes the
	// repair despite the listed losses.
	NothingLost, AcceptLoss bool
	// Restoring is set while Ebb's database is being recovered. Its offsets and its outbox may then be
	// behind Kafka, which that recovery accounts for.
	Restoring bool
}

// commitMargin allows for long-running transactions, whose rows are older than their commit.
const commitMargin = 24 * time.Hour

// Stream is the repair of one stream: a source's, or that of Ebb's own outbox. Call Find, and then
// Preview or Run if Report has reasons.
type Stream struct {
	Report Report

	cfg   Config
	spec  *sources.Spec // nil for Ebb's own outbox
	relay relay.Config
	conn  *pgx.Conn // to the table's database; nil if there is no table
	// outbox has no Layout for Ebb's own outbox, and only Gaps if there is no table.
	outbox cdc.Outbox

	dropSlot bool
	expired  []inbox.Loss // not yet stored as gaps
	compared *comparison
	lost     losses
}

// Open connects to the database of a source's table, or to that of Ebb's own outbox if source is "". A
// source that is not registered has no table.
func Open(ctx context.Context, cfg Config, source string) (s *Stream, err error) {
	s = &Stream{cfg: cfg, relay: relay.Config{Env: cfg.Env}, Report: Report{Source: source, Reasons: []string{}}}
	s.resetReport()
	if source != "" {
		s.spec = cfg.Sources.Get(source).Spec
		if !s.registered() || !s.spec.HasStream() {
			return s, nil
		}
		s.relay, err = s.relay.ForSource(s.spec)
		if err != nil {
			return nil, err
		}
	}
	s.conn, err = pgsession.Connect(ctx, s.relay.DSN, "ebb-recover")
	if err != nil {
		return nil, fmt.Errorf("connect to its database: %w", err)
	}
	return s, nil
}

func (s *Stream) isOwn() bool { return s.spec == nil }

func (s *Stream) registered() bool { return slices.Contains(s.cfg.Sources.Names(), s.Report.Source) }

// HasTable reports whether the stream has a table, and therefore a slot and a reader.
func (s *Stream) HasTable() bool { return s.conn != nil }

// Close closes the connections.
func (s *Stream) Close() {
	s.closeComparison()
	if s.HasTable() {
		_ = s.conn.Close(context.Background())
	}
}

func (s *Stream) closeComparison() {
	if s.compared != nil {
		s.compared.close()
	}
	s.compared = nil
}

func (s *Stream) resetReport() {
	s.Report = Report{
		Source: s.Report.Source, Reasons: s.Report.Reasons, Detected: s.Report.Detected, Plan: Plan{Held: []ListedRow{}},
		Lost: []LostEvent{}, Periods: []Period{}, Notes: []string{},
	}
}

// Run repairs the stream, and returns a [PendingError] if a gap remains open. Report.Finished tells
// whether the stream may be read again. stopConnector is called once the gaps are recorded, and must leave
// no Debezium connector reading the slot.
//
// The caller must exclude other repairs of the stream from before Find, because they could republish
// after it has resumed.
func (s *Stream) Run(ctx context.Context, stopConnector func() error) error {
	unlock, err := s.lockSource(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	s.closeComparison() // its snapshot holds a lock on the table
	if err := s.recordGaps(ctx); err != nil {
		return err
	}
	if s.HasTable() {
		if err := s.stopReader(ctx, stopConnector); err != nil {
			return err
		}
		if err := s.renew(ctx); err != nil {
			return err
		}
	}
	if err := s.Preview(ctx); err != nil {
		return err
	}
	if s.Report.blocked(s.cfg.AcceptLoss) {
		return s.Report.pending(s.cfg.AcceptLoss)
	}
	if err := s.resend(ctx); err != nil {
		return err
	}
	if err := s.accept(ctx); err != nil {
		return err
	}
	s.Report.Finished = true
	if err := s.Report.pending(s.cfg.AcceptLoss); err != nil {
		return err
	}
	return s.checkClosed(ctx)
}

// lockSource keeps a registered source from changing until unlock is called.
func (s *Stream) lockSource(ctx context.Context) (unlock func(), err error) {
	if !s.registered() {
		return func() {}, nil
	}
	conn, err := pgsession.Connect(ctx, s.cfg.DSN, "ebb-recover")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	if err := s.excludeChanges(ctx, conn); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// excludeChanges blocks `ebb apply` and `ebb source remove` until conn is closed, and verifies
// that neither has changed the source since it was read.
func (s *Stream) excludeChanges(ctx context.Context, conn *pgx.Conn) error {
	if err := sources.Lock(ctx, conn, s.spec.Aggregate); err != nil {
		return err
	}
	set, err := sources.Load(ctx, conn)
	if err == nil && !set.Unchanged(s.spec) {
		return errors.New("the source was changed or removed while the recovery was starting; check `ebb source list` and try again")
	}
	return err
}

// recordGaps stores what Find has found, so that the stream stops and a killed run is repeated. It then
// reads the open gaps, which are those that this run deals with.
func (s *Stream) recordGaps(ctx context.Context) error {
	for _, loss := range s.expired {
		if err := loss.Record(ctx, s.cfg.Store); err != nil {
			return err
		}
	}
	found := slices.DeleteFunc(slices.Clone(s.outbox.Gaps), func(g cdc.Gap) bool {
		return !g.FoundAt.IsZero() || g.Cause == cdc.RecordsExpired
	})
	if s.HasTable() && len(s.outbox.Gaps.Stopping()) == 0 {
		found = append(found, cdc.Gap{Source: s.Report.Source, Cause: cdc.Requested, Reason: "a recovery is unfinished"})
	}
	for _, gap := range found {
		if err := cdc.RecordGap(ctx, s.cfg.Pool, gap); err != nil {
			return err
		}
	}
	var err error
	s.outbox.Gaps, err = s.openGaps(ctx)
	if err != nil {
		return err
	}
	return failpoint.Hit("republish.recorded")
}

func (s *Stream) openGaps(ctx context.Context) (cdc.Gaps, error) {
	open, err := cdc.OpenGaps(ctx, s.cfg.Pool)
	return open.Of(s.Report.Source), err
}

// stopReader disconnects the slot's reader. The relay does not reconnect while a gap stops its stream.
func (s *Stream) stopReader(ctx context.Context, stopConnector func() error) error {
	if err := stopConnector(); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		found, err := cdc.DisconnectReader(ctx, s.conn, s.relay.Slot)
		switch {
		case err != nil && !isDenied(err):
			return err
		case err == nil && !found:
			return failpoint.Hit("republish.stopped")
		case !sleep.For(waiting, 100*time.Millisecond):
			return fmt.Errorf("slot %s is still in use; stop the relay, or pass --connect if Debezium reads it", s.relay.Slot)
		}
	}
}

// renew recreates the topics, the publication and the slot as needed. From then on every row is in the
// slot or visible in the table.
func (s *Stream) renew(ctx context.Context) error {
	if err := s.createTopics(ctx); err != nil {
		return err
	}
	if s.dropSlot {
		if err := cdc.DropSlot(ctx, s.conn, s.relay.Slot); err != nil {
			return err
		}
	}
	if err := s.outbox.RepairPublication(ctx, s.conn); err != nil {
		return err
	}
	if err := s.ensureSlot(ctx); err != nil {
		return err
	}
	s.dropSlot = false
	renewed, err := s.readOutbox(ctx)
	if err != nil {
		return err
	}
	if reason := renewed.Publication.Defect.Reason; reason != "" {
		return errors.New(reason + "; repeat the command")
	}
	renewed.Gaps = s.outbox.Gaps
	s.outbox = renewed
	return failpoint.Hit("republish.slot")
}

func (s *Stream) ensureSlot(ctx context.Context) error {
	stream := s.outbox.Stream
	_, err := cdc.Setup(ctx, s.conn, cdc.Config{
		Slot: stream.Slot, Publication: stream.Publication, Table: stream.Table, NoGrants: !s.isOwn() && s.spec.Outbox.Database != "",
	})
	if !isDenied(err) || s.outbox.Publication.Includes() {
		return err
	}
	sql := cdc.CreatePublicationSQL(stream.Publication, stream.Table)
	if s.outbox.Publication.Exists() {
		table := pgx.Identifier(strings.SplitN(stream.Table, ".", 2))
		sql = "ALTER PUBLICATION " + pgx.Identifier{stream.Publication}.Sanitize() + " ADD TABLE " + table.Sanitize()
	}
	return fmt.Errorf("%w; have the table's owner run this, then repeat the command: %s", err, sql)
}

// Preview fills in what Run would republish, hold and list as lost. It changes nothing.
func (s *Stream) Preview(ctx context.Context) error {
	s.resetReport()
	s.closeComparison()
	switch {
	case s.isOwn():
		return s.compareOwn(ctx)
	case s.HasTable():
		return s.compareSource(ctx)
	}
	for _, g := range s.outbox.Gaps {
		s.Report.addPeriod("Ebb has no table from which to republish the records of topic "+s.spec.Topic(s.cfg.Namespace), g)
	}
	return nil
}

// resend sends what Preview has planned, and lets the consumers of a lost topic start over.
func (s *Stream) resend(ctx context.Context) (err error) {
	switch {
	case s.isOwn():
		err = s.resendOwn(ctx)
	case s.HasTable():
		err = s.resendSource(ctx)
	}
	if err != nil {
		return err
	}
	if err := resetOffsets(ctx, s.cfg, s.hasTopic); err != nil {
		return err
	}
	return failpoint.Hit("republish.sent")
}

// hasTopic reports whether the stream's repair covers a topic. A source's repair covers the
// source's topic.
//
// The repair of Ebb's own stream covers the topics that belong to no source. While Ebb's database
// is being recovered, it covers the sources' topics too, because no service can be reading them.
func (s *Stream) hasTopic(topic string) bool {
	if !s.isOwn() {
		return topic == s.spec.Topic(s.cfg.Namespace)
	}
	return s.cfg.Restoring || !slices.ContainsFunc(s.cfg.SourceSpecs(), func(spec *sources.Spec) bool {
		return spec.Topic(s.cfg.Namespace) == topic
	})
}

// accept lets the reader resume from the slot, and closes the gaps other than those whose loss the
// operator has yet to accept.
func (s *Stream) accept(ctx context.Context) error {
	gaps, err := s.handledGaps(ctx)
	if err != nil {
		return err
	}
	if s.HasTable() {
		if err := relay.Accept(ctx, s.relay); err != nil {
			return err
		}
	}
	if err := failpoint.Hit("republish.accepted"); err != nil {
		return err
	}
	var db cdc.Writer = s.cfg.Pool
	if s.compared != nil {
		db = s.compared.db // it has the exclusions
	}
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		if s.cfg.AcceptLoss {
			if err := cdc.CloseGaps(ctx, tx, gaps.unrepaired, cdc.Accepted); err != nil {
				return err
			}
		}
		if err := cdc.CloseGaps(ctx, tx, gaps.repaired, cdc.Repaired); err != nil {
			return err
		}
		switch how := s.Report.resolution(); {
		case s.isOwn():
			return cdc.Accept(ctx, tx, s.outbox.Observation, how)
		case s.HasTable():
			if err := s.includeBackfilled(ctx, tx); err != nil {
				return err
			}
			return s.outbox.Recovered(ctx, tx, how, "SELECT key FROM pg_temp.exclusions")
		}
		return nil
	})
}

// includeBackfilled makes the prior rows that were sent ordinary ones, which later recoveries account for.
func (s *Stream) includeBackfilled(ctx context.Context, tx pgx.Tx) error {
	since, requested := requestedBackfill(s.outbox.Gaps)
	if !requested {
		return nil
	}
	_, err := tx.Exec(ctx, `DELETE FROM pg_temp.prior_rows p USING pg_temp.table_rows r
		WHERE r.key = p.key AND (r.written_at >= $1 OR $1 IS NULL)`, zeronull.Timestamptz(since))
	if err != nil {
		return fmt.Errorf("select the backfilled rows: %w", err)
	}
	return s.outbox.KeepPriorRows(ctx, tx, "SELECT key FROM pg_temp.prior_rows")
}

// handled holds the gaps that a run has dealt with.
type handled struct{ repaired, unrepaired cdc.Gaps }

func (s *Stream) handledGaps(ctx context.Context) (h handled, err error) {
	for _, g := range s.outbox.Gaps {
		if s.Report.repairs(g) {
			h.repaired = append(h.repaired, g)
		} else {
			h.unrepaired = append(h.unrepaired, g)
		}
	}
	if !s.outbox.Gaps.Has(cdc.TopicLost) {
		return h, nil
	}
	// Running consumers notice the loss of their topic only once it has been created again. They have
	// lost nothing that the topic's own gap does not cover.
	open, err := s.openGaps(ctx)
	if err != nil {
		return h, err
	}
	late := slices.DeleteFunc(open.With(cdc.RecordsExpired), func(g cdc.Gap) bool { return !s.Report.repairs(g) && !s.cfg.AcceptLoss })
	if s.Report.resolution() == cdc.Accepted {
		h.unrepaired = append(h.unrepaired, late...)
	} else {
		h.repaired = append(h.repaired, late...)
	}
	return h, nil
}

// checkClosed returns a [PendingError] if a gap was recorded or has widened during the run.
func (s *Stream) checkClosed(ctx context.Context) error {
	open, err := s.openGaps(ctx)
	if err != nil {
		return err
	}
	if len(open) == 0 {
		return nil
	}
	return PendingError(fmt.Sprintf("more was found during the recovery (%s); run %s again",
		strings.Join(open.Reasons(), "; "), suggest.Recover(s.Report.Source).Code()))
}
