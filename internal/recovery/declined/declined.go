// Package declined keeps the unique_by values of the rows that predate a source and that an operator does not want sent.
// Without them, an order that the service's own code has charged would be charged again if its event is written again.
//
// The values are read from the source's table, before the operator's answer is recorded. They depend on the source's file, so
// `ebb apply` reads the table again when a rule or the mapping changes. That also covers the answers that an earlier release
// has recorded. Package sagastore stores the values, and compares new events with them.
//
// The rows that a backfill is about to send are read too. Of the rows with one value, only the oldest can then cause calls, and
// the others are its repeats. If the backfill leaves that row out, none of them causes any.
package declined

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Config describes an installation. Its pool must have the owner's role.
type Config struct {
	process.Env
	Store *sagastore.Store
	// Decoder may be nil if no row is in Avro.
	Decoder inbox.Decoder
}

// batchSize and batchBytes limit the rows that are held in memory while Ebb finds out which of them predate the source.
const (
	batchSize  = 10_000
	batchBytes = 16 << 20
)

// Keep stores the values of the unsent rows that predate a source, unless it has done so under the same rules. It is safe to
// interrupt and repeat.
func Keep(ctx context.Context, cfg Config, source string) error {
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	current := set.Get(source)
	if current.Removed || !current.HasStream() || len(current.UniqueBy) == 0 || !set.MayHaveEarlierRows(source) {
		return nil
	}
	var scanned int
	err = cfg.Pool.QueryRow(ctx, "SELECT coalesce((SELECT version FROM ebb.declined_scans WHERE source = $1), 0)", source).Scan(&scanned)
	if err != nil {
		return fmt.Errorf("read ebb.declined_scans: %w", err)
	}
	if scanned >= lastChange(set, source).Number {
		return nil
	}
	if err := readTable(ctx, cfg, current.Spec, lastAdded(set, source)); err != nil {
		return fmt.Errorf("keep the unique_by values of the earlier rows of %s: %w", current.Outbox.Table, err)
	}
	_, err = cfg.Pool.Exec(ctx, `INSERT INTO ebb.declined_scans (source, version) VALUES ($1, $2)
		ON CONFLICT (source) DO UPDATE SET version = excluded.version`, source, current.Number)
	if err != nil {
		return fmt.Errorf("write ebb.declined_scans: %w", err)
	}
	return nil
}

// lastChange returns the latest version of a source that has added it, or has changed what its rows' values are.
func lastChange(set sources.Set, source string) *sources.Version {
	var previous, changed *sources.Version
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		if previous == nil || previous.Removed || !haveSameValues(previous.Spec, v.Spec) {
			changed = v
		}
		previous = v
	}
	return changed
}

func haveSameValues(a, b *sources.Spec) bool {
	isSameRule := func(x, y sources.UniqueRule) bool { return x.String() == y.String() }
	return maps.EqualFunc(a.UniqueBy, b.UniqueBy, isSameRule) && slices.Equal(mappingOf(a), mappingOf(b))
}

// mappingOf returns the parts of a file that decide which event a row is.
func mappingOf(s *sources.Spec) []string {
	f := s.Fields
	return []string{
		string(s.Format), s.AggregateValue, f.Aggregate.String(), f.ID.String(), f.Key.String(), f.Type.String(), f.Payload.String(),
	}
}

// lastAdded returns when a source was added, or last added again.
func lastAdded(set sources.Set, source string) (at time.Time) {
	isActive := false
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		if !isActive {
			at = v.AppliedAt
		}
		isActive = !v.Removed
	}
	return at
}

// scan is one reading of a source's table.
type scan struct {
	Config
	outbox  cdc.Outbox
	addedAt time.Time
	mapping inbox.Mapping
	writer  *sagastore.DeclinedWriter

	// records and keys hold the current batch, and size counts its bytes.
	records []*kgo.Record
	keys    [][]byte
	size    int
}

func readTable(ctx context.Context, cfg Config, spec *sources.Spec, addedAt time.Time) error {
	dsn, err := spec.Outbox.DSN(cfg.DSN)
	if err != nil {
		return err
	}
	conn, err := pgsession.Connect(ctx, dsn, "ebb-source")
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if cfg.Decoder == nil {
		cfg.Decoder = schemas.NewCodec(nil)
	}
	s := &scan{Config: cfg, addedAt: addedAt, mapping: inbox.NewMapping(cfg.Namespace, spec, cfg.Decoder)}
	s.outbox, err = cdc.ReadOutbox(ctx, cfg.Pool, conn, spec, cfg.Slot)
	if err != nil {
		return err
	}
	s.writer, err = cfg.Store.Inbox.NewDeclinedWriter(ctx, spec)
	if err != nil {
		return err
	}
	return s.run(ctx, conn)
}

func (s *scan) run(ctx context.Context, conn *pgx.Conn) error {
	if _, err := conn.Exec(ctx, "SET statement_timeout = 0"); err != nil {
		return err
	}
	spec := s.outbox.Spec
	query := relay.Query{Extra: []string{"encode(" + cdc.RowKeySQL(spec) + ", 'hex')"}}
	err := relay.ReadRecords(ctx, conn, s.Namespace, spec, query, func(r *kgo.Record, extra []pgtype.Text) error {
		key, err := hex.DecodeString(extra[0].String)
		if err != nil {
			return err
		}
		s.records = append(s.records, r)
		s.keys = append(s.keys, key)
		s.size += len(r.Value)
		if len(s.records) < batchSize && s.size < batchBytes {
			return nil
		}
		return s.addBatch(ctx)
	})
	if err != nil {
		return err
	}
	if err := s.addBatch(ctx); err != nil {
		return err
	}
	return s.writer.Flush(ctx)
}

// knowsPriorRows reports whether Ebb has a record of the rows that predate the source. A corrected fields.key makes that record
// useless, and a restore may lose it. A recovery then sets the start to the Unix epoch.
func (s *scan) knowsPriorRows() bool { return s.outbox.Start.Unix() > 0 }

// addBatch adds the rows of the current batch that may predate the source, and begins the next batch.
func (s *scan) addBatch(ctx context.Context) error {
	records := s.records
	if s.knowsPriorRows() {
		indexes, err := cdc.FindPriorRows(ctx, s.Pool, s.outbox.Spec.Aggregate, s.keys)
		if err != nil {
			return err
		}
		records = nil
		for _, i := range indexes {
			records = append(records, s.records[i])
		}
	}
	for _, r := range records {
		if err := s.addRow(ctx, r); err != nil {
			return err
		}
	}
	s.records = nil
	s.keys = nil
	s.size = 0
	return nil
}

// addRow adds a row, unless it is no event of the source or is known to be recent. It fails while the schema registry is down,
// because the row's value would stay unknown.
func (s *scan) addRow(ctx context.Context, r *kgo.Record) error {
	e, err := s.mapping.Event(ctx, r)
	if _, invalid := errors.AsType[inbox.InvalidError](err); invalid || errors.Is(err, inbox.ErrNoEvent) {
		return nil
	}
	if err != nil {
		return err
	}
	if !s.knowsPriorRows() && s.outbox.Dated() && e.OccurredAt.After(s.addedAt) {
		return nil
	}
	if s.outbox.Spec.UniqueBy[e.Type].String() == sources.UniqueID {
		return nil
	}
	if e.NoPayload == nil {
		decoded, err := s.Decoder.Decode(ctx, e.Payload)
		if err != nil && !isUndecodable(err) {
			return fmt.Errorf("decode event %s: %w", e.PublishedID, err)
		}
		e.Body = decoded.JSON
	}
	return s.writer.Add(ctx, e)
}

// isUndecodable reports whether an error of a Decoder is the payload's fault.
func isUndecodable(err error) bool {
	_, isMalformed := errors.AsType[*schemas.DecodeError](err)
	_, lacksSchema := errors.AsType[*schemas.UnknownSchemaError](err)
	return isMalformed || lacksSchema
}
