package recovery

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// reader is a destination's consumer group.
type reader struct {
	destination, group string
	stored             map[topics.TopicPartition]topics.Position
}

// sourceTopic is the topic of a source, with the readers of every destination ever registered for it.
type sourceTopic struct {
	source  *sources.Version
	name    string
	state   topics.Topic
	readers []reader
}

// sourceTopics returns the topics that exist and have readers.
func (r *Recovery) sourceTopics(ctx context.Context) ([]sourceTopic, error) {
	versions, err := r.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	set, err := r.cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return nil, err
	}
	bySource := map[string][]reader{}
	for name, v := range sagastore.Latest(versions) {
		d := reader{destination: name, group: r.cfg.Namespace.Group(name)}
		d.stored, err = r.cfg.Store.Inbox.Offsets(ctx, d.group)
		if err != nil {
			return nil, err
		}
		bySource[v.Aggregate] = append(bySource[v.Aggregate], d)
	}
	var list []sourceTopic
	for aggregate, readers := range bySource {
		source := set.Get(aggregate)
		name := source.Topic(r.cfg.Namespace)
		observed, err := topics.Observe(ctx, r.client, name)
		if err != nil {
			return nil, err
		}
		if observed[name].Exists {
			list = append(list, sourceTopic{source: source, name: name, state: observed[name], readers: readers})
		}
	}
	return list, nil
}

// earliestOffset returns the first offset of a partition that one of the readers may not have stored.
func (t sourceTopic) earliestOffset(partition int32) int64 {
	offsets := make([]int64, len(t.readers))
	for i, d := range t.readers {
		offsets[i] = resumeOffset(d.stored[topics.TopicPartition{Topic: t.name, Partition: partition}], t.state, partition)
	}
	return slices.Min(offsets)
}

// firstBeyond returns the first offset of a partition that lies beyond a reach.
func (t sourceTopic) firstBeyond(reach dbidentity.Reach, partition int32) int64 {
	return reach.Next(t.state.ID, topics.TopicPartition{Topic: t.name, Partition: partition})
}

// ingestWithin ingests the events within a reach, without claiming steps. If reach is nil, it ingests them up to
// the end offsets.
func (r *Recovery) ingestWithin(ctx context.Context, reach dbidentity.Reach) error {
	list, err := r.sourceTopics(ctx)
	if err != nil {
		return err
	}
	for _, t := range list {
		isBeyond := func(rec *kgo.Record) bool { return reach != nil && rec.Offset >= t.firstBeyond(reach, rec.Partition) }
		err := r.read(ctx, t.name, t.earliestOffset, func(records []*kgo.Record) error {
			if err := r.hold(ctx, t, records); err != nil {
				return err
			}
			return r.ingest(ctx, t, slices.DeleteFunc(records, isBeyond))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func hasHoldReason(rec *kgo.Record) bool {
	return topicread.Header(rec, schemas.HeaderHoldReason) != nil
}

// hold stores the held events among records. No reach applies to them, because the repair of a source stores them
// ahead of the consumers, and an operator may have decided on them since.
func (r *Recovery) hold(ctx context.Context, t sourceTopic, records []*kgo.Record) error {
	held := slices.DeleteFunc(slices.Clone(records), func(rec *kgo.Record) bool { return !hasHoldReason(rec) })
	list, err := r.mappingOf(t).Records(ctx, held)
	if err != nil {
		return err
	}
	return r.cfg.Store.DeadLetters.Hold(ctx, t.state.ID, list)
}

func (r *Recovery) mappingOf(t sourceTopic) inbox.Mapping {
	return inbox.NewMapping(r.cfg.Namespace, t.source.Spec, r.cfg.Codec)
}

// ingest stores records for all readers of their topic in one transaction.
func (r *Recovery) ingest(ctx context.Context, t sourceTopic, records []*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}
	list, err := r.mappingOf(t).Records(ctx, records)
	if err != nil {
		return err
	}
	ids := map[string][16]byte{t.name: t.state.ID}
	polls := make([]sagastore.Poll, len(t.readers))
	for i, d := range t.readers {
		polls[i] = sagastore.Poll{
			Reader:       sagastore.Reader{Name: d.group, Destination: d.destination, TopicIDs: ids},
			Records:      list,
			Source:       t.source,
			DeferCancels: true,
		}
	}
	_, err = r.cfg.Store.Inbox.Ingest(ctx, polls...)
	return err
}

// restoreResults applies the published results to every aggregate that is open, or has lost events or undos.
func (r *Recovery) restoreResults(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	if id.From.IsZero() {
		return nil
	}
	owners, err := r.cfg.Store.Views.AggregatesOf(ctx, out.lost.sagaIDs())
	if err != nil {
		return err
	}
	out.lost.markOrphans(owners)
	known := r.groupResults(ctx, out.lost, owners)
	if err := r.addLostUndos(ctx, out, known); err != nil {
		return err
	}
	for after := (sagastore.Key{}); ; {
		open, err := r.cfg.Store.Restorer.OpenAggregates(ctx, after, 1000)
		if err != nil {
			return err
		}
		if len(open) == 0 {
			break
		}
		for _, k := range open {
			if known[k] == nil {
				known[k] = &sagastore.Lost{Aggregate: k}
			}
		}
		after = open[len(open)-1]
	}
	loss := sagastore.Loss{From: id.From, Until: id.Until}
	for list := range slices.Chunk(slices.Collect(maps.Values(known)), 50) {
		restored, err := r.cfg.Store.Restorer.Restore(ctx, loss, list)
		if err != nil {
			return err
		}
		out.addRestored(restored)
	}
	slices.SortStableFunc(out.Changes.Manual, func(x, y ManualStep) int { return cmp.Compare(x.Saga, y.Saga) })
	return r.repeatErasures(ctx, out)
}

// ManualStep is a step that requires operator action after the recovery.
type ManualStep struct {
	Source      string `json:"source"`
	AggregateID string `json:"aggregateId"`
	Saga        string `json:"sagaId"`
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	// IfCanceled marks an undo that is needed only if the aggregate is canceled later.
	IfCanceled bool   `json:"ifCanceled"`
	Reason     string `json:"reason"`
}

func (r *Report) addRestored(restored sagastore.RestoreResult) {
	r.Changes.InDoubt += restored.InDoubt
	r.Changes.Parked += restored.Parked
	for event, reason := range restored.Unapplied {
		r.lost.markUnapplied(event, reason)
	}
	for k, steps := range restored.Manual {
		for _, t := range steps {
			r.Changes.Manual = append(r.Changes.Manual, ManualStep{
				Source: k.Type, AggregateID: k.ID, Saga: t.Saga.String(),
				Destination: t.Dest, Direction: t.Dir.String(), IfCanceled: t.IfCanceled, Reason: t.Reason,
			})
		}
	}
}

// sagaIDs returns the sagas that have step events or saga events. It may list a saga twice.
func (h *history) sagaIDs() []saga.ID {
	return slices.AppendSeq(slices.Collect(maps.Keys(h.steps)), maps.Keys(h.sagas))
}

// groupResults returns the lost results of each aggregate in owners, with the undo requests that
// step events lack.
func (r *Recovery) groupResults(ctx context.Context, h *history, owners map[saga.ID]sagastore.Key) map[sagastore.Key]*sagastore.Lost {
	known := map[sagastore.Key]*sagastore.Lost{}
	at := func(k sagastore.Key) *sagastore.Lost {
		if known[k] == nil {
			known[k] = &sagastore.Lost{Aggregate: k}
		}
		return known[k]
	}
	reviser := endpoint.NewReviser(endpoint.StoreOf(r.cfg.Store))
	for id, k := range owners {
		for _, step := range h.steps[id] {
			step = r.cfg.Store.Keys.DecryptStep(step)
			step.Identity = identityOf(ctx, reviser, step)
			at(k).Steps = append(at(k).Steps, r.withUndo(ctx, step))
		}
		at(k).Sagas = append(at(k).Sagas, h.sagas[id]...)
	}
	return known
}

// identityOf returns the identity of the response to a successful step. A file that cannot be read must
// not stop a recovery, so the identity may be missing.
func identityOf(ctx context.Context, reviser *endpoint.Reviser, p sagastore.LostStep) sagastore.Identity {
	if p.Kind != saga.StepSucceeded || p.Response == nil {
		return nil
	}
	identity, _ := reviser.IdentifyRestored(ctx, p.Dest, *p.Response)
	return identity
}

// withUndo returns p with its undo filled in if the step succeeded.
func (r *Recovery) withUndo(ctx context.Context, p sagastore.LostStep) sagastore.LostStep {
	if p.Kind != saga.StepSucceeded {
		return p
	}
	p.UndoMode = saga.UndoPinned
	if p.Undo != nil {
		return p
	}
	p.UndoMode = saga.UndoBroken
	step, err := r.cfg.Store.Steps.OpenStep(ctx, p.Saga, p.Dest, saga.Do)
	if err != nil {
		return p
	}
	if p.Request != nil { // not stored yet; its route determines the undo
		step.Sent = true
		step.Content = p.Request
		step.Route = p.Route
	}
	proof, err := endpoint.ResolutionOf(ctx, endpoint.StoreOf(r.cfg.Store), step, p.Response)
	if err != nil {
		return p // an operator has to undo the step
	}
	p.UndoMode = proof.UndoMode
	p.Undo = proof.Undo
	return p
}
