package sagastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// Inbox turns the records that a consumer has read into sagas, and stores its offsets with them.
type Inbox struct{ *core }

// Record is a Kafka record to ingest. Exactly one of Event, DeadLetter and Skip is set.
type Record struct {
	Position
	// Event is the record's event.
	Event *Event
	// DeadLetter is set if the record's ID, type or key is unreadable.
	DeadLetter *DeadLetter
	// Skip is set if the record has a null value or is not meant for this consumer.
	Skip bool
	// Reject converts the record to a dead letter. If Reject is nil, Ingest fails on an event that
	// it cannot accept.
	Reject func(reason string) *DeadLetter
	// Label is needed for a dead letter and for Poll.RejectUnmentioned. It is nil if the record has
	// no readable name.
	Label *Label

	// role is set by assignRoles, in its copy of the record.
	role role
	// cancel is set on admission if the record is a cancel to apply.
	cancel *Cancel
}

// Event is a decoded event.
type Event struct {
	ID        saga.ID
	Type      string
	Aggregate Key
	Version   int64
	// PublishedID is the service's own event ID, from which ID is derived.
	PublishedID string
	// Unversioned is set if Version is the record's offset plus one. The store adds a base to it.
	Unversioned bool
	// SchemaID and Payload hold the wire format. Body is the event as JSON with exact numbers, or
	// nil if it cannot be decoded yet; see Unread.
	SchemaID    int
	Payload     []byte
	Body        []byte
	TraceParent string
	// CreatedAt is the event's timestamp. If zero, the ingestion time is used.
	CreatedAt time.Time
	// OccurredAt is the value of the source's time field, or zero. It may be skewed or in local time,
	// so it never decides that an event is too old to run.
	OccurredAt time.Time
	// NoPayload is the reason why the record has no payload where its source expects one. The record
	// becomes a dead letter if the event has a destination.
	NoPayload error
	// BodyOmitted is set if the payload was not decoded because of Definitions.NeedsBody.
	BodyOmitted bool
	// Origin is zero for an event that was not read from Kafka.
	Origin Origin
	// Row is nil if the source has no table.
	Row *OutboxRow `json:"-"`

	// reusedID is the ID that the event was published with, if the retry of its dead letter gave it a new one.
	reusedID saga.ID
	// retried is set for the event of a dead letter.
	retried bool
	// renewed is set if CreatedAt is when an operator released the event from its hold; see renewIfExpired.
	renewed bool
	// lost is the period in which the event may have been sent without a record, if any.
	lost saga.LostPeriod
	// heldAt is the record of a released event, whose Origin may now be that of another.
	heldAt Origin
	// unmentioned is set, along with retried, if no file in effect for the record mentioned the event's type.
	unmentioned bool
}

// Reader identifies a consumer group, whose offsets are kept in the saga store.
type Reader struct {
	// Name is the name of the group, for example "ebb.billing".
	Name string
	// Destination is the destination whose steps the consumer advances, or empty if it has no
	// steps.
	Destination string
	// TopicIDs holds the IDs of the consumed topics, which distinguish a recreated topic from the
	// original.
	TopicIDs map[string][16]byte
}

// IngestResult is the result of an Ingest.
type IngestResult struct {
	Events      int // events for the destination, including duplicates
	Skipped     int // null values and events not planned for the destination
	DeadLetters int
	// Claimed lists steps that were due immediately and were claimed in the same transaction.
	Claimed []Claimed
}

// errStale indicates that an ingestion must start over, because its plans or its announcement are out of date.
var errStale = errors.New("destinations or announcements have changed")

// ErrSourceChanged is returned for records that must be read again under a newer source version.
var ErrSourceChanged = errors.New("source has changed")

// ErrBodyOmitted is returned if a registration has made an omitted body or one of Poll.OmittedTypes
// necessary. The records must be decoded and ingested again.
var ErrBodyOmitted = errors.New("event body is needed but was not decoded")

// maxIDRaces limits how often one Ingest starts over after losing a race for an event ID.
const maxIDRaces = 3

// Poll holds the records from one consumer poll.
type Poll struct {
	Reader  Reader
	Records []Record
	// OmittedTypes lists the types of the events that are marked as skipped because another
	// destination's consumer has stored them. The reader's destination must not subscribe to any.
	OmittedTypes []string
	// Source is the version under which the records were read. If it is set and no longer the latest,
	// Ingest returns ErrSourceChanged.
	Source *sources.Version
	// DeferCancels stores cancels without applying them. Restore applies them once it has marked the
	// steps that may have been sent, and only then parks extra creates.
	DeferCancels bool
	// RejectUnmentioned stores a dead letter for each record that [Definitions.IsUnmentioned] selects. It
	// requires Source, and Reject in every record that has a Label.
	RejectUnmentioned bool
	// Claim requests claims on steps that are due immediately and depend on no other destination. A
	// zero Limit claims nothing.
	Claim ClaimRequest
}

// Ingest stores polls from one or more consumers in one transaction. It applies each poll in offset
// order and advances the offsets past its records (G2). It is idempotent (G11).
func (in *Inbox) Ingest(ctx context.Context, polls ...Poll) ([]IngestResult, error) {
	for races := 0; ; {
		var got []IngestResult
		err := reloading(func(additional []loadScope) (err error) {
			got, err = in.ingest(ctx, polls, additional)
			return err
		})
		if lostIDRace(err) && races < maxIDRaces {
			races++
			continue // the next attempt sees the other event
		}
		if !errors.Is(err, errStale) {
			return got, err
		}
		if err := in.definitions.refresh(ctx); err != nil {
			return nil, err
		}
	}
}

// ingestion is one attempt of Ingest.
type ingestion struct {
	announced *announcement
	// revision is the catalog revision from which the records got their roles.
	revision int64
	// polls are copies whose records have roles. Admission changes those records.
	polls []Poll
	// prior is loaded under the aggregates' locks.
	prior priorEvents
}

// ingest makes one attempt to store polls. It leaves them unchanged, so that Ingest can try again.
func (in *Inbox) ingest(ctx context.Context, polls []Poll, additional []loadScope) ([]IngestResult, error) {
	announced, err := in.announce(ctx)
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	conn, err := in.acquire(ctx)
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	defer conn.Release()

	// The roles decide which aggregates to lock, so they come from the cached catalog, before any
	// lock is held. applyIngestion finds out whether that catalog was current.
	attempt := &ingestion{announced: announced, revision: in.catalog.at()}
	for _, p := range polls {
		p.Records, err = in.assignRoles(ctx, conn, p)
		if err != nil {
			return nil, fmt.Errorf("ingest: %w", err)
		}
		attempt.polls = append(attempt.polls, p)
	}

	u, err := in.beginIngestion(ctx, conn, attempt, additional)
	if err != nil {
		return nil, fmt.Errorf("ingest: %w", err)
	}
	results, err := u.applyIngestion(ctx, attempt)
	if err != nil {
		u.rollback(ctx)
		return nil, fmt.Errorf("ingest: %w", err)
	}
	if err := u.commit(ctx, "ingest"); err != nil {
		return nil, err
	}
	in.texts.add(u.waiting)
	return results, nil
}

// beginIngestion starts a transaction, and locks and loads what the records' roles require, along with
// any additional scopes, in one round trip. It fills attempt.prior.
func (in *Inbox) beginIngestion(ctx context.Context, conn *pgxpool.Conn, attempt *ingestion, additional []loadScope) (*unitOfWork, error) {
	needs := slices.Clone(additional)
	var starting, mayBePrior []*Event
	var canceled []Key
	for _, p := range attempt.polls {
		// A record can have several roles. For example, a cancel to which a destination subscribes
		// both cancels earlier sagas and starts its own. A skipped record needs no lock.
		for _, rec := range p.Records {
			e := rec.Event
			if rec.role.cancels {
				needs = append(needs, loadScope{key: e.Aggregate, from: wholeHistory})
				canceled = append(canceled, e.Aggregate)
			}
			if rec.role.held {
				needs = append(needs, scopeForSaga(e.Aggregate, e.ID))
			}
			if rec.role.starts {
				needs = append(needs, in.scopeForEvent(e, p.Reader))
				starting = append(starting, e)
			}
			if (rec.role.starts || rec.role.cancels) && in.catalog.hasPriorRows(e.Aggregate.Type) {
				mayBePrior = append(mayBePrior, e)
			}
		}
	}

	lockConfig := func(b *pgx.Batch) {
		b.Queue("SELECT pg_advisory_xact_lock_shared($1)", int64(configLock))
	}
	// This runs under the aggregates' locks, so it sees what another consumer has just stored.
	loadPrior := func(b *pgx.Batch) {
		attempt.prior = queuePriorEvents(b, starting, canceled)
		if len(needs) > 0 {
			attempt.prior.holds.queue(b, needs)
			attempt.prior.lost.queue(b)
			attempt.prior.rows.queue(b, mayBePrior)
		}
	}
	return in.begin(ctx, conn, needs, lockConfig, attempt.announced.queue, loadPrior)
}

// applyIngestion applies the records, claims the steps that are due and advances the offsets. It
// returns one result for each poll. The caller commits, or rolls back after an error.
func (u *unitOfWork) applyIngestion(ctx context.Context, attempt *ingestion) ([]IngestResult, error) {
	// Check what was decided before the transaction. configLock keeps it true until the commit. For
	// example, if `ebb apply` has just added a destination, the plans lack it and must be made again.
	if u.revision != attempt.revision {
		return nil, errStale
	}
	registered := u.store.catalog.sourceSet()
	for _, p := range attempt.polls {
		if p.Source != nil && !registered.IsLatest(p.Source) {
			return nil, ErrSourceChanged
		}
	}
	if err := attempt.announced.noteCommit(attempt.polls); err != nil {
		return nil, err
	}

	// Apply each poll before the next is admitted. If two consumers have read the same event, the
	// first creates its saga, and the second finds it.
	results := make([]IngestResult, len(attempt.polls))
	for i, p := range attempt.polls {
		u.addScope(p.Reader.Destination)
		u.env.Restoring = p.DeferCancels
		if p.RejectUnmentioned { // before admit, which drops the events that have no role
			results[i].DeadLetters = u.rejectUnmentioned(p)
		}
		if err := u.admit(ctx, p, attempt.prior); err != nil {
			return nil, err
		}
		if err := u.applyRecords(ctx, p, &results[i]); err != nil {
			return nil, err
		}
	}
	if err := u.saveIgnoredCount(ctx); err != nil {
		return nil, err
	}

	// Claim only after all records are applied. For example, if one poll has an order and another
	// has its cancel, the order's first call must not be claimed in between.
	for i, p := range attempt.polls {
		u.claimIngested(ctx, p.Claim, p.Records, &results[i])
		u.rows.advance(p.Reader, p.Records)
	}
	return results, nil
}

// scopeForEvent returns the sagas that ingesting an event requires. A create needs all later ones,
// because it may be rejected at once.
func (in *Inbox) scopeForEvent(e *Event, r Reader) loadScope {
	if in.catalog.kindOf(e) == saga.Create { // any earlier saga may have left an effect that stops it
		return loadScope{key: e.Aggregate, saga: e.ID, from: wholeHistory}
	}
	return loadScope{key: e.Aggregate, saga: e.ID, from: e.Version, claimedAt: r.Destination}
}

// applyRecords applies one consumer's admitted records in order.
func (u *unitOfWork) applyRecords(ctx context.Context, p Poll, got *IngestResult) error {
	if err := u.prepareComparisons(ctx, u.unstoredEvents(p.Records)...); err != nil { // one query instead of one for each event
		return err
	}
	for _, rec := range p.Records {
		if rec.cancel != nil {
			if err := u.ingestCancel(ctx, p, rec.cancel); err != nil {
				return err
			}
		}
		switch {
		case rec.DeadLetter != nil:
			got.DeadLetters++
			u.rows.deadLetter(rec.Position, p.Reader.TopicIDs[rec.Topic], rec.DeadLetter)
		case rec.Event != nil:
			got.Events++
			if err := u.applyEvent(ctx, p.Reader.Destination, rec, rec.role.plan); err != nil {
				return err
			}
			u.cacheWaiting(p.Reader, rec.Event)
		default:
			got.Skipped++
		}
	}
	return nil
}

// ingestCancel applies an admitted cancel of poll p, unless p defers its cancels.
func (u *unitOfWork) ingestCancel(ctx context.Context, p Poll, c *Cancel) error {
	if err := u.limitToAttempt(ctx, c); err != nil {
		return err
	}
	// The compensator does not always store creates, so it may read a cancel before anyone has.
	if p.Reader.Destination != "" {
		u.cancelsToMatch = append(u.cancelsToMatch, c)
	}
	if p.DeferCancels {
		return nil
	}
	return u.applyCancel(c)
}

// unstoredEvents returns the events among admitted records that have no saga yet.
func (u *unitOfWork) unstoredEvents(records []Record) []*Event {
	var events []*Event
	for _, rec := range records {
		if rec.Event != nil && u.aggs[rec.Event.Aggregate].agg.Find(rec.Event.ID) == nil {
			events = append(events, rec.Event)
		}
	}
	return events
}

// cacheWaiting caches an event whose step is waiting for a result that this process may record.
func (u *unitOfWork) cacheWaiting(r Reader, e *Event) {
	agg := u.aggs[e.Aggregate].agg
	if t := step(agg, e.ID, r.Destination, saga.Do); t == nil || t.State != saga.Waiting {
		return
	}
	if e.Body != nil {
		u.waiting[e.ID] = eventData{e.Body, u.eventTime(e), e.TraceParent}
	}
}

// claimIngested claims steps that became READY on ingestion. It leaves a step to Claim if the step
// needs another destination's response, may need one under a newer destination version, or has an
// undecoded event.
func (u *unitOfWork) claimIngested(ctx context.Context, req ClaimRequest, records []Record, got *IngestResult) {
	req.Direction = saga.Do
	out := ClaimBatch{}
	for _, rec := range records {
		if len(out.Claimed) == req.Limit {
			break
		}
		if rec.Event == nil || rec.Event.Body == nil {
			continue
		}
		e := rec.Event
		t := step(u.aggs[e.Aggregate].agg, e.ID, req.Destination, saga.Do)
		if t == nil || t.State != saga.Ready || t.Epoch > 0 || len(t.Rules.After) > 0 || u.hasChangedFile(t) {
			continue
		}
		if t.Asleep { // the event was redelivered
			continue
		}
		u.claimedFor(req.Destination)
		u.claim(ctx, req, candidate{e.ID, e.Aggregate}, &requestInput{body: e.Body, at: u.eventTime(e), traceparent: e.TraceParent}, &out)
	}
	got.Claimed = out.Claimed
}

func planned(plan []saga.Planned, dest string) bool {
	return slices.ContainsFunc(plan, func(p saga.Planned) bool { return p.Dest == dest })
}

// applyEvent applies an event consumed by dest to its aggregate.
func (u *unitOfWork) applyEvent(ctx context.Context, dest string, rec Record, plan []saga.Planned) error {
	e := rec.Event
	l := u.aggs[e.Aggregate]
	if l.err != nil {
		return l.err
	}
	agg := l.agg
	ev := saga.Event{ID: e.ID, Type: e.Type, Kind: u.store.catalog.kindOf(e), Version: e.Version, Lost: e.lost}
	isNew := agg.Find(e.ID) == nil
	if isNew {
		purged, err := u.ignoreIfPurged(ctx, u.createdAt(e))
		if err != nil {
			return err
		}
		if purged {
			return nil
		}
		compared, err := u.compareNew(ctx, e)
		if err != nil {
			return err
		}
		compared.apply(&ev)
		ev.OutcomesUntil, err = u.outcomesUntil(ctx, agg, e)
		if err != nil {
			return err
		}
		plan = u.withNotBefore(plan, e)
		u.saveEvent(e, u.createdAt(e), compared.hash)
		if u.rows.positions == nil {
			u.rows.positions = map[saga.ID]Position{}
		}
		u.rows.positions[e.ID] = rec.Position
	}
	agg.Ingest(u.env, ev, plan, dest, u.env.Now.Add(consumeTimeout))
	if isNew && ev.Kind == saga.Create {
		u.doubtRepeatsAfter(e)
	}
	return nil
}

// eventTime returns the stored time that [EventTime] takes.
func (u *unitOfWork) eventTime(e *Event) time.Time {
	return cmp.Or(saga.At(e.OccurredAt), u.createdAt(e)).Time()
}

// createdAt returns the event's timestamp at the database's precision.
func (u *unitOfWork) createdAt(e *Event) saga.Instant {
	if e.CreatedAt.IsZero() {
		return u.env.Now
	}
	return saga.At(e.CreatedAt)
}

func (u *unitOfWork) saveEvent(e *Event, at saga.Instant, uniqueHash []byte) {
	keys := u.store.cfg.Keyring
	payload := e.Payload
	if e.Body != nil {
		payload = nil
	}
	w := u.rows.events.row(newEvent)
	w.text(e.PublishedID)
	u.writeFacts(w, e)
	w.uuid(e.ID)
	w.text(e.Type)
	w.name(e.Aggregate.Type)
	w.name(e.Aggregate.ID)
	w.int64(e.Version)
	w.int32(int32(e.SchemaID))
	w.bytes(encryptEvent(keys, payload, e.ID))
	w.bytes(encryptEvent(keys, e.Body, e.ID))
	w.bool(!keys.IsZero())
	w.text(e.TraceParent)
	w.time(at)
	w.time(saga.At(e.OccurredAt))
	w.bytes(e.digest())
	w.optionalUUID(e.reusedID)
	w.bool(e.Unversioned)
	w.uuid(e.Origin.TopicID)
	w.int32(e.Origin.Partition)
	w.bytes(uniqueHash)
}

// advance records the next offset to read in each partition.
func (r *rows) advance(reader Reader, records []Record) {
	last := map[topics.TopicPartition]int64{}
	var order []topics.TopicPartition
	for _, rec := range records {
		p := topics.TopicPartition{Topic: rec.Topic, Partition: rec.Partition}
		if _, seen := last[p]; !seen {
			order = append(order, p)
		}
		last[p] = max(last[p], rec.Offset+1)
	}
	for _, p := range order {
		w := r.offsets.row(newOffset)
		w.name(reader.Name)
		w.name(p.Topic)
		w.uuid(reader.TopicIDs[p.Topic])
		w.int32(p.Partition)
		w.int64(last[p])
	}
}
