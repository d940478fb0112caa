package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

func (j *job) check(ctx context.Context) (err error) {
	if _, err := config.ParseWebhook(j.spec.File, j.spec.Text); err != nil {
		return reject("%w", err)
	}
	var set sources.Set
	if j.Pool != nil {
		set, err = sources.Load(ctx, j.Pool)
		if err != nil {
			return err
		}
	}
	j.previous = set.Get(j.spec.Aggregate)
	j.unchanged = set.Unchanged(j.spec)
	if j.Pool != nil {
		if err := j.checkOrigin(); err != nil {
			return err
		}
		if err := j.checkOrdering(ctx); err != nil {
			return err
		}
	}
	if j.spec.HasStream() {
		if err := j.checkTable(ctx); err != nil {
			return err
		}
	}
	if err := j.checkTopic(ctx); err != nil {
		return err
	}
	return j.checkOwnership(ctx)
}

// previewMapping applies the mapping to recent rows and adds the warnings. It returns a
// *mapping.MismatchError if the mapping matches none of them.
func (j *job) previewMapping(ctx context.Context) error {
	j.preview = j.previewOf(ctx, j.spec)
	j.warnings = slices.Concat(j.preview.Warnings, j.warnings)
	return j.preview.Err
}

func (j *job) previewOf(ctx context.Context, spec *sources.Spec) *mapping.Report {
	return mapping.Preview(ctx, mapping.Config{Env: j.Env, Decoder: j.Decoder, Subscribers: j.Subscribers}, spec)
}

// checkMapping is like previewMapping, but turns a mismatch into a warning unless the active version has a working mapping.
func (j *job) checkMapping(ctx context.Context) error {
	mismatch := j.previewMapping(ctx)
	if mismatch == nil {
		return nil
	}
	if j.hasWorkingMapping(ctx) {
		return fmt.Errorf("%w. The active version matches them. If your service is about to change its rows, "+
			"first have it write the new fields beside the old ones", mismatch)
	}
	j.warnings = slices.Insert(j.warnings, 0, mismatch.Error())
	return nil
}

// hasWorkingMapping reports whether the source has an active version whose mapping matches some recent rows.
func (j *job) hasWorkingMapping(ctx context.Context) bool {
	if !j.active() {
		return false
	}
	report := j.previewOf(ctx, j.previous.Spec)
	return report.Err == nil && report.Matched > 0
}

// checkOrigin rejects a file that takes its events from somewhere else than the active version of
// its source.
func (j *job) checkOrigin() error {
	if j.previous.Number == 0 || j.previous.Removed || j.previous.Origin() == j.spec.Origin() {
		return nil
	}
	return moveError(j.previous, j.previous.Origin(), j.spec.Origin())
}

// checkOrdering rejects a switch between versions and Kafka offsets, which cannot be compared: a new
// event could fall below a stored cancel and be voided. Removing a source keeps its events, so it
// does not lift the restriction.
func (j *job) checkOrdering(ctx context.Context) error {
	if j.previous.Number == 0 || j.previous.Fields.Version.IsZero() == j.spec.Fields.Version.IsZero() {
		return nil
	}
	var used bool
	err := j.Pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM ebb.cancel_markers WHERE aggregate_type = $1)
		OR EXISTS (SELECT FROM ebb.events WHERE aggregate_type = $1)`, j.spec.Aggregate).Scan(&used)
	if err != nil {
		return fmt.Errorf("look up events of %s: %w", j.spec.Aggregate, err)
	}
	if !used {
		return nil
	}
	return reject("fields.version cannot be added or removed, because new events could not be ordered among the stored ones. "+
		"Restore the file, or start a new source once no existing %s can be canceled: pause the service's writes, "+
		"run %s, give this file and its destinations another aggregate name "+
		"(with aggregate_value if fields.aggregate is set), apply them, and then resume writes",
		j.spec.Aggregate, suggest.RemoveSource(j.spec.Aggregate).Code())
}

func moveError(previous *sources.Version, from, to string) error {
	return reject("changing from %s to %s could lose or repeat events. Restore the file, or move the source: pause the service's writes, "+
		"run %s, apply this file, and then resume writes", from, to, suggest.RemoveSource(previous.Aggregate).Code())
}

func (j *job) checkTable(ctx context.Context) error {
	if err := j.connect(ctx); err != nil {
		return err
	}
	if err := relay.CheckTable(ctx, j.conn, j.spec); err != nil {
		return err
	}
	layout, err := cdc.ReadLayout(ctx, j.conn, j.spec)
	if err != nil {
		return err
	}
	j.warnings = layout.Limitations()
	if err := j.readStream(ctx); err != nil {
		return err
	}
	if !j.active() {
		return j.checkNewStream(ctx)
	}
	if old := j.previous.Fields.ID.Name; old != j.spec.Fields.ID.Name && layout.Columns[old] != "" {
		return moveError(j.previous, "the event IDs in column "+old, "those in "+j.spec.Fields.ID.String())
	}
	if !j.unchanged && j.previous.Outbox.Database == j.spec.Outbox.Database {
		_, j.fixesMapping = errors.AsType[*relay.TableError](relay.CheckTable(ctx, j.conn, j.previous.Spec))
	}
	if err := j.tolerateGap(j.checkRegisteredStream(ctx)); err != nil {
		return err
	}
	return cdc.CheckReadable(ctx, j.conn, j.spec.Outbox)
}

// tolerateGap turns a gap into a warning if the file fixes the mapping, because a recovery cannot read
// the table until that file is registered. The gap remains.
func (j *job) tolerateGap(err error) error {
	if _, gap := errors.AsType[*cdc.GapError](err); !j.fixesMapping || !gap && !errors.Is(err, ErrRejected) {
		return err
	}
	j.hasGap = true
	j.warnings = append(j.warnings, err.Error())
	return nil
}

// checkRegisteredStream verifies that the stream of an active source has no gap.
func (j *job) checkRegisteredStream(ctx context.Context) error {
	if !j.stream.Slot.Ours() && j.previous.Outbox.Database != j.spec.Outbox.Database {
		return moveError(j.previous, "the registered database", "one without the source's slot")
	}
	return cdc.CheckSource(ctx, j.Pool, j.conn, j.spec, j.Slot)
}

func (j *job) checkTopic(ctx context.Context) error {
	if len(j.Kafka.Brokers) == 0 {
		if j.spec.HasStream() {
			return nil
		}
		return ErrNoEbb
	}
	client, err := j.Kafka.NewClient()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, serverTimeout)
	defer cancel()
	admin := kadm.NewClient(client)
	topic := j.spec.Topic(j.Namespace)
	switch exists, err := topicExists(ctx, admin, topic); {
	case err != nil:
		return err
	case !exists && !j.spec.HasStream():
		return fmt.Errorf("topic %s does not exist; check its name, or create it (Ebb only reads it)", topic)
	case !exists && j.active():
		return j.tolerateGap(reject("topic %s was deleted, so events may be missing; run %s",
			topic, suggest.Recover(j.spec.Aggregate).Code()))
	case j.previous.Topic(j.Namespace) != topic:
		return j.checkDrained(ctx, admin, j.previous.Topic(j.Namespace))
	}
	return nil
}

func topicExists(ctx context.Context, admin *kadm.Client, topic string) (bool, error) {
	listed, err := admin.ListTopics(ctx, topic)
	if err == nil {
		err = listed[topic].Err
	}
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return false, fmt.Errorf("look up topic %s: %w", topic, err)
	}
	return err == nil, nil
}

// checkDrained verifies that destinations have read the topic that they are about to leave.
func (j *job) checkDrained(ctx context.Context, admin *kadm.Client, topic string) error {
	exists, err := topicExists(ctx, admin, topic)
	if err != nil {
		return err
	}
	if !exists {
		return nil
	}
	ends, err := topics.Offsets(ctx, admin.ListEndOffsets, topic)
	if err != nil {
		return err
	}
	versions, err := j.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	for name, v := range sagastore.Latest(versions) {
		if v.Removed || v.Aggregate != j.spec.Aggregate {
			continue
		}
		next, err := j.nextOffsets(ctx, v, topic)
		if err != nil {
			return err
		}
		for partition, end := range ends[topic] {
			if next[partition] < end.Offset {
				return reject("destination %s has unread events in the previous topic %s; apply this file once its consumer has read them", name, topic)
			}
		}
	}
	return nil
}

// nextOffsets returns a destination's position in each partition of the topic.
func (j *job) nextOffsets(ctx context.Context, v *sagastore.Version, topic string) (map[int32]int64, error) {
	next := map[int32]int64{}
	if v.Watermark != nil {
		maps.Copy(next, v.Watermark.Ends) // for partitions that have had no records since
	}
	var partition int32
	var offset int64
	rows, _ := j.Pool.Query(ctx, "SELECT partition, next_offset FROM ebb.offsets WHERE consumer_group = $1 AND topic = $2",
		j.Namespace.Group(v.Name), topic) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&partition, &offset}, func() error { next[partition] = offset; return nil })
	return next, err
}
