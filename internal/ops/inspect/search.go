package inspect

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// MatchKind identifies where a search found its value.
type MatchKind string

// MatchKind values.
const (
	MatchID       MatchKind = "id" // the aggregate's own ID
	MatchCustomer MatchKind = "customer"
	MatchSearchID MatchKind = "searchId" // listed under search in the source file
	MatchEventID  MatchKind = "eventId"  // the service's or Ebb's
	MatchKey      MatchKind = "idempotencyKey"
	MatchEvent    MatchKind = "event"
	MatchResponse MatchKind = "response"
	MatchRequest  MatchKind = "request"
)

// Match is an aggregate that contains the search value.
type Match struct {
	Aggregate   string    `json:"source"`      // type
	AggregateID string    `json:"aggregateId"` // ID
	Kind        MatchKind `json:"kind"`
	Destination string    `json:"destination,omitempty"`
	Field       string    `json:"field,omitempty"` // a JSONPath, "header NAME", "URL" or "body"
}

// Key returns the matching aggregate.
func (m Match) Key() sagastore.Key { return sagastore.Key{Type: m.Aggregate, ID: m.AggregateID} }

// Ref returns the matching aggregate as TYPE/ID.
func (m Match) Ref() string { return m.Key().String() }

// Location describes what matched, such as "$.id in a response from billing".
func (m Match) Location() string {
	return map[MatchKind]string{
		MatchID: "ID", MatchCustomer: "customer ID",
		MatchSearchID: "search ID", MatchEventID: "event ID", MatchKey: "idempotency key",
		MatchEvent:    m.Field + " in an event",
		MatchResponse: m.Field + " in a response from " + m.Destination,
		MatchRequest:  m.Field + " in a request to " + m.Destination,
	}[m.Kind]
}

const (
	maxMatches = 50
	// Payloads have no index. They are scanned for searchTimeout, or for searchTimeoutAfterMatch
	// after a match.
	searchTimeout           = 10 * time.Second
	searchTimeoutAfterMatch = time.Second
	// Payloads are scanned only for values of these lengths, in bytes.
	minScanned, maxScanned = 3, 512
	scanBatch              = 100
	// decryptBatch is the number of sagas whose bodies are read at a time if they are encrypted.
	decryptBatch = 500
)

// search collects the aggregates that contain a value, keeping the first match for each.
type search struct {
	StatusConfig
	value      string   // without surrounding spaces
	spellings  []string // see searchSpellings
	customers  []string // the spellings that have matched a customer
	matches    []Match
	identified []Target // what the value is an ID of
	incomplete bool
	missingKey error // set if some IDs or bodies need a key that the process lacks
}

func newSearch(cfg StatusConfig, value string) *search {
	return &search{StatusConfig: cfg, value: pasted.Trim(value), spellings: searchSpellings(value)}
}

func (s *search) add(m Match) {
	switch {
	case slices.ContainsFunc(s.matches, func(other Match) bool { return other.Key() == m.Key() }):
	case len(s.matches) == maxMatches:
		s.incomplete = true
	default:
		s.matches = append(s.matches, m)
	}
}

func (s *search) addKey(key sagastore.Key, kind MatchKind) {
	s.add(Match{Aggregate: key.Type, AggregateID: key.ID, Kind: kind})
}

func (s *search) types() (types []string) {
	for _, m := range s.matches {
		types = append(types, m.Aggregate)
	}
	return types
}

func (s *search) run(ctx context.Context) error {
	if s.value == "" || !storable(s.value) {
		return nil
	}
	unique, err := s.closestIDs(ctx)
	if err != nil {
		return err
	}
	if unique {
		return nil
	}
	masks, err := loadEventMasks(ctx, s.Store)
	if err != nil {
		return err
	}
	if err := s.factsInAnyCase(ctx, masks); err != nil {
		return fmt.Errorf("search customer and search IDs: %w", err)
	}
	if len(s.value) < minScanned || len(s.value) > maxScanned || s.value == render.Mask {
		return nil
	}
	return s.payloads(ctx, masks)
}

// closestIDs matches the first spelling that is an ID, and discards the later ones. Unless that is the ID of an aggregate,
// it also matches the similarAggregates. It reports whether the value identifies its target beyond doubt.
func (s *search) closestIDs(ctx context.Context) (unique bool, err error) {
	for i, spelling := range s.spellings {
		unique, err = s.ids(ctx, spelling)
		if err != nil {
			return false, err
		}
		if len(s.matches) > 0 {
			s.spellings = s.spellings[:i+1]
			break
		}
	}
	if unique || len(s.matches) > 0 && s.matches[0].Kind == MatchID {
		return unique, nil
	}
	similar, err := similarAggregates(ctx, s.StatusConfig, s.spellings)
	if err != nil {
		return false, err
	}
	for _, t := range similar {
		s.addKey(t.Key, MatchID)
	}
	return false, nil
}

// ids matches the aggregates, events and calls that have exactly this ID. Its result is that of closestIDs.
func (s *search) ids(ctx context.Context, id string) (unique bool, err error) {
	for _, lookup := range []struct {
		find finder
		kind MatchKind
	}{{byAggregate, MatchID}, {bySagaID, MatchEventID}, {byEventID, MatchEventID}, {byCancelID, MatchEventID}, {byCallKey, MatchKey}} {
		targets, err := lookup.find(ctx, s.StatusConfig, id)
		if err != nil {
			return false, err
		}
		for _, t := range targets {
			s.addKey(t.Key, lookup.kind)
		}
		s.identified = append(s.identified, targets...)
	}
	if len(s.matches) != 1 {
		return false, nil
	}
	_, err = saga.ParseID(id)
	return err == nil || id == s.matches[0].Ref(), nil
}

// identifiesOne reports whether the value is an ID within one aggregate only.
func (s *search) identifiesOne() bool {
	return len(s.identified) > 0 && !slices.ContainsFunc(s.identified, func(t Target) bool { return t.Key != s.identified[0].Key })
}

// byCancelID finds the aggregates of the cancel events with a service's ID. It is no part of Resolve, because
// a cancel need not have a saga to act on.
func byCancelID(ctx context.Context, cfg StatusConfig, ref string) ([]Target, error) {
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT aggregate_type, aggregate_id FROM ebb.cancels s WHERE published_id = $1
		AND EXISTS (SELECT FROM ebb.sagas o WHERE `+sameAggregate+`) ORDER BY 1, 2 LIMIT $2`, ref, maxMatches)
	targets, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (t Target, err error) {
		err = row.Scan(&t.Key.Type, &t.Key.ID)
		return t, err
	})
	if err != nil {
		return nil, fmt.Errorf("find cancel: %w", err)
	}
	return targets, nil
}

// factsSQL lists unfinished aggregates first within each kind of match. It omits the search IDs of the
// events $2, and the customers of the events $4.
const factsSQL = `SELECT e.aggregate_type, e.aggregate_id, e.kind FROM (
	(SELECT id, aggregate_type, aggregate_id, created_at, 'searchId' AS kind FROM ebb.events
		WHERE search && $1 AND id <> ALL ($2::text[]::uuid[]) ORDER BY created_at + interval '0' DESC LIMIT $3) -- not by events_time
	UNION ALL (SELECT id, aggregate_type, aggregate_id, created_at, 'customer' FROM ebb.events
		WHERE customer = ANY ($1) AND id <> ALL ($4::text[]::uuid[]) ORDER BY created_at + interval '0' DESC LIMIT $3)
) e JOIN ebb.sagas s USING (id) ORDER BY e.kind DESC, s.state IN ('COMPLETED', 'COMPENSATED'), e.created_at DESC, e.id DESC`

// factsInAnyCase matches the customer and search IDs that equal one of the spellings, except for case.
func (s *search) factsInAnyCase(ctx context.Context, masks eventMasks) error {
	for _, spelling := range s.spellings {
		cases, err := otherCases(ctx, s.Pool, factCasesSQL, spelling)
		if err != nil {
			return err
		}
		for _, id := range append([]string{spelling}, cases...) {
			if err := s.facts(ctx, masks, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// facts matches the customer and search IDs that are exactly id.
func (s *search) facts(ctx context.Context, masks eventMasks, id string) error {
	forms, err := s.Store.Keys.StoredForms(ctx, id)
	if _, missing := errors.AsType[*keyring.KeyError](err); missing {
		s.missingKey = err
	} else if err != nil {
		return err
	}
	hiddenIDs, err := masks.hiddenMatches(ctx, s.StatusConfig, searchField, id, forms)
	if err != nil {
		return err
	}
	hiddenCustomers, err := masks.hiddenMatches(ctx, s.StatusConfig, customerField, id, forms)
	if err != nil {
		return err
	}
	rows, _ := s.Pool.Query(ctx, factsSQL, forms, hiddenIDs, 2*maxMatches, hiddenCustomers) // ForEachRow returns the error
	var m Match
	_, err = pgx.ForEachRow(rows, []any{&m.Aggregate, &m.AggregateID, &m.Kind}, func() error {
		s.add(m)
		if m.Kind == MatchCustomer && !slices.Contains(s.customers, id) {
			s.customers = append(s.customers, id)
		}
		return nil
	})
	return err
}

// payloads scans events, requests and responses: those of the last hour, then of the last day, then
// the rest, so that recent matches are found before the time runs out.
func (s *search) payloads(ctx context.Context, m eventMasks) error {
	now := time.Now()
	deadline := now.Add(searchTimeout)
	before := saga.ID(slices.Repeat([]byte{0xff}, 16))
	for _, from := range []saga.ID{firstID(now.Add(-time.Hour)), firstID(now.Add(-24 * time.Hour)), {}} {
		for before != from && !s.incomplete {
			if len(s.matches) > 0 && time.Until(deadline) > searchTimeoutAfterMatch {
				deadline = time.Now().Add(searchTimeoutAfterMatch)
			}
			ids, next, err := s.candidates(ctx, deadline, from, before)
			if err != nil && ctx.Err() == nil && time.Until(deadline) <= 0 {
				s.incomplete = true
				return nil
			}
			if err == nil && len(ids) > 0 {
				err = s.verify(ctx, m, ids)
			}
			if err != nil {
				return fmt.Errorf("search events, requests and responses: %w", err)
			}
			before = next
		}
	}
	return nil
}

// firstID returns the lowest UUIDv7 with timestamp t.
func firstID(t time.Time) (id saga.ID) {
	for i := range 6 {
		id[i] = byte(t.UnixMilli() >> (40 - 8*i))
	}
	return id
}

// candidates scans the latest sagas in [from, before), down to next, and returns those whose stored bytes contain the
// value. It sees unmasked data, so only verify may decide what matches.
func (s *search) candidates(ctx context.Context, deadline time.Time, from, before saga.ID) (ids []saga.ID, next saga.ID, err error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if s.Store.Keys.EncryptsData() {
		return s.scanDecrypted(ctx, from, before)
	}
	ids, err = s.scanInDatabase(ctx, from, before)
	if err != nil {
		return nil, from, err
	}
	next = from
	if len(ids) == scanBatch {
		next = ids[scanBatch-1]
	}
	return ids, next, s.noteEncrypted(ctx, next, before)
}

// noteEncrypted sets s.missingKey if a saga in [from, before) has an encrypted body. It is for a process without
// a key, whose scan cannot tell ciphertext from a body that lacks the value.
func (s *search) noteEncrypted(ctx context.Context, from, before saga.ID) error {
	if s.missingKey != nil {
		return nil
	}
	var id saga.ID
	var stored []byte
	sql := searchedRangeSQL + " AND " + sagastore.IsEncryptedSQL("data") + " LIMIT 1"
	err := pgx.BeginTxFunc(ctx, s.Pool, parallelScan, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, sql, [16]byte(from), [16]byte(before)).Scan((*[16]byte)(&id), &stored)
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	_, s.missingKey = s.Store.Keys.DecryptBody(stored, id)
	return nil
}

// searchedData lists the columns that are searched, each with its saga. Encrypted events are left out, because
// viewers may not read them.
var searchedData = []string{
	"id, coalesce(body, payload) FROM ebb.events WHERE NOT encrypted",
	"saga_id, response_body FROM ebb.calls",
	"saga_id, content FROM ebb.requests",
}

// searchedRangeSQL selects the searchedData of the sagas in [$1, $2).
var searchedRangeSQL = "SELECT * FROM (SELECT " + strings.Join(searchedData, " UNION ALL SELECT ") +
	") t (id, data) WHERE id >= $1 AND id < $2"

// scanDecrypted implements candidates for bodies that the database cannot read.
func (s *search) scanDecrypted(ctx context.Context, from, before saga.ID) (ids []saga.ID, next saga.ID, err error) {
	err = s.Pool.QueryRow(ctx, `SELECT coalesce((SELECT id FROM ebb.sagas WHERE id >= $1 AND id < $2 ORDER BY id DESC OFFSET $3 LIMIT 1), $1)`,
		[16]byte(from), [16]byte(before), decryptBatch-1).Scan((*[16]byte)(&next))
	if err != nil {
		return nil, next, err
	}
	rows, _ := s.Pool.Query(ctx, searchedRangeSQL, [16]byte(next), [16]byte(before)) // ForEachRow returns the error
	forms := encodings(s.value)
	var id saga.ID
	var stored []byte
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&id), &stored}, func() error {
		data, err := s.Store.Keys.DecryptBody(stored, id)
		if _, missing := errors.AsType[*keyring.KeyError](err); missing {
			s.missingKey = err
		}
		contains := func(form string) bool { return bytes.Contains(data, []byte(form)) }
		if slices.ContainsFunc(forms, contains) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
		return nil
	})
	return ids, next, err
}

// scanInDatabase returns the latest scanBatch sagas in [from, before) that have the value between delimiters.
func (s *search) scanInDatabase(ctx context.Context, from, before saga.ID) ([]saga.ID, error) {
	var contains, forms []string
	for _, form := range encodings(s.value) {
		digits := hex.EncodeToString([]byte(form))
		forms = append(forms, digits)
		contains = append(contains, "position(decode('"+digits+"', 'hex') IN data) > 0")
	}
	// The pattern runs on hex digits because a body need not be text.
	delimiter := strings.ReplaceAll(fmt.Sprintf("% x", delimiters), " ", "|")
	pattern := fmt.Sprintf("(^|%s)(%s)($|%[1]s)", delimiter, strings.Join(forms, "|"))
	var scans []string
	for _, table := range searchedData {
		scans = append(scans, `(SELECT DISTINCT id FROM (SELECT `+table+`) t (id, data) WHERE id >= $1::uuid AND id < $2::uuid
			AND CASE WHEN `+strings.Join(contains, " OR ")+` THEN encode(data, 'hex') ~ $3 END ORDER BY id DESC LIMIT $4)`)
	}
	var ids []saga.ID
	err := pgx.BeginTxFunc(ctx, s.Pool, parallelScan, func(tx pgx.Tx) (err error) {
		rows, _ := tx.Query(ctx, strings.Join(scans, " UNION ")+" ORDER BY id DESC LIMIT $4",
			pgx.QueryExecModeExec, from.String(), before.String(), pattern, scanBatch) // CollectRows returns the error
		ids, err = pgx.CollectRows(rows, pgx.RowTo[saga.ID])
		return err
	})
	return ids, err
}

// parallelScan allows the parallel queries that sagastore.Prepare turns off.
var parallelScan = pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; SET LOCAL max_parallel_workers_per_gather TO DEFAULT"}

// encodings returns a value as it appears in URLs and in the output of common JSON encoders.
func encodings(value string) []string {
	unquote := func(quoted []byte) string { return string(quoted[1 : len(quoted)-1]) }
	htmlSafe, _ := json.Marshal(value) // a string always encodes
	plain := unquote(jsondoc.AppendString(nil, value))
	var ascii []byte
	for _, unit := range utf16.Encode([]rune(plain)) {
		if unit < utf8.RuneSelf {
			ascii = append(ascii, byte(unit))
		} else {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	forms := []string{value, config.EscapeURL(value), plain, unquote(htmlSafe), string(ascii), strings.ReplaceAll(string(ascii), "/", `\/`)}
	slices.Sort(forms)
	return slices.Compact(forms)
}

// verify adds the candidates whose user-visible data contains the value.
func (s *search) verify(ctx context.Context, m eventMasks, ids []saga.ID) error {
	steps, err := m.steps(ctx, s.Pool, s.Store, ids)
	if err != nil {
		return err
	}
	rows, _ := s.Pool.Query(ctx,
		`SELECT id, s.aggregate_type, s.aggregate_id, CASE WHEN NOT e.encrypted THEN coalesce(e.body, e.payload) END
		FROM ebb.sagas s JOIN ebb.events e USING (id) WHERE id = ANY ($1::uuid[]) ORDER BY id DESC`, ids) // ForEachRow returns the error
	var id saga.ID
	var key sagastore.Key
	var event []byte
	add := func(kind MatchKind, destination, field string) {
		if field != "" {
			s.add(Match{key.Type, key.ID, kind, destination, field})
		}
	}
	_, err = pgx.ForEachRow(rows, []any{(*[16]byte)(&id), &key.Type, &key.ID, &event}, func() error {
		add(MatchEvent, "", fieldOfBody(m.maskEvent(key.Type, event), s.value))
		for _, step := range steps[id] {
			for _, response := range step.responses {
				add(MatchResponse, step.destination, fieldOfBody(response, s.value))
			}
		}
		for _, step := range steps[id] {
			add(MatchRequest, step.destination, fieldOfRequest(step.request, s.value))
		}
		return nil
	})
	return err
}
