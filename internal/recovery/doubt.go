package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// A row that never reached an intact topic was never sent, and the other rows are read from the topic
// again. If the topic has lost records too, neither can be told from the other, so the source gets a
// sagastore.LostPeriod.

// knownTopicIDsSQL selects the IDs that the database has recorded for topic $1.
const knownTopicIDsSQL = `SELECT DISTINCT id FROM (
	SELECT topic_id FROM ebb.verified_topics WHERE topic = $1
	UNION ALL SELECT topic_id FROM ebb.offsets WHERE topic = $1
	UNION ALL SELECT (watermark ->> 'topicId')::uuid FROM ebb.sources WHERE topic = $1
) AS known (id) WHERE id <> '00000000-0000-0000-0000-000000000000'`

// findSourcesInDoubt adds the sources whose topic may lack records of the lost period to the report.
func (r *Recovery) findSourcesInDoubt(ctx context.Context, out *Report) error {
	rows, _ := r.cfg.Pool.Query(ctx, "SELECT aggregate FROM ebb.sources UNION SELECT aggregate FROM ebb.destinations ORDER BY 1")
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("list sources: %w", err)
	}
	set, err := sources.Load(ctx, r.cfg.Pool)
	if err != nil {
		return err
	}
	for _, name := range names {
		if slices.Contains(out.SourcesInDoubt, name) {
			continue
		}
		lost, err := r.hasLostRecords(ctx, out, set.Get(name))
		if err != nil {
			return err
		}
		if lost {
			out.SourcesInDoubt = append(out.SourcesInDoubt, name)
		}
	}
	return nil
}

// hasLostRecords reports whether a source's topic may lack records that the database is missing too.
func (r *Recovery) hasLostRecords(ctx context.Context, out *Report, source *sources.Version) (bool, error) {
	topic := source.Topic(r.cfg.Namespace)
	if slices.Contains(out.damagedTopics, topic) {
		return true, nil
	}
	if out.state.Unfinished() { // the earlier run has destroyed the evidence
		period, err := r.cfg.Store.Restorer.LostPeriod(ctx, source.Aggregate)
		if err != nil {
			return false, err
		}
		if !period.To.IsZero() && !period.Republished {
			return true, nil
		}
	}
	rows, _ := r.cfg.Pool.Query(ctx, knownTopicIDsSQL, topic) // CollectRows returns the error
	known, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	if err != nil {
		return false, fmt.Errorf("read the IDs of topic %s: %w", topic, err)
	}
	if len(known) == 0 { // only the other topics can tell
		return len(out.gaps) > 0, nil
	}
	observed, err := topics.Observe(ctx, r.client, topic)
	if err != nil {
		return false, err
	}
	isCurrent := func(id [16]byte) bool { return topics.AssessID(id, observed[topic]) == topics.Intact }
	return !slices.ContainsFunc(known, isCurrent), nil
}

// lostPeriods returns the periods of the sources in doubt, by source.
func (r *Recovery) lostPeriods(out *Report) map[string]sagastore.LostPeriod {
	periods := map[string]sagastore.LostPeriod{}
	for _, name := range out.SourcesInDoubt {
		periods[name] = sagastore.LostPeriod{Source: name, Loss: sagastore.Loss{From: out.From, Until: out.To.Add(r.cfg.InFlight)}, To: out.To}
	}
	return periods
}

func (r *Recovery) saveLostPeriods(ctx context.Context, out *Report) error {
	for _, period := range r.lostPeriods(out) {
		if err := r.cfg.Store.Restorer.SaveLostPeriod(ctx, period); err != nil {
			return err
		}
	}
	return nil
}

// restoreDoubt saves the lost periods again, now that the journal has restored the remaining sources.
// It records a gap for each of their tables, because reading a topic moves the offsets past its loss.
func (r *Recovery) restoreDoubt(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	if id.From.IsZero() {
		return nil
	}
	if err := r.findSourcesInDoubt(ctx, out); err != nil {
		return err
	}
	if err := r.saveLostPeriods(ctx, out); err != nil {
		return err
	}
	set, err := sources.Load(ctx, r.cfg.Pool)
	if err != nil {
		return err
	}
	for _, v := range set.Active() {
		if !slices.Contains(out.SourcesInDoubt, v.Aggregate) || !v.HasStream() {
			continue
		}
		gap := cdc.Gap{Source: v.Aggregate, Cause: cdc.TopicLost, Reason: "its topic has lost records that Ebb's database lacks too"}
		if err := cdc.RecordGap(ctx, r.cfg.Pool, gap); err != nil {
			return err
		}
	}
	return nil
}

// previewSourcesInDoubt lists the rows that will start in doubt once the operator accepts the loss.
func (r *Recovery) previewSourcesInDoubt(ctx context.Context, out *Report) ([]*StreamResult, error) {
	set, err := sources.Load(ctx, r.cfg.Pool) // the journal may have restored some
	if err != nil {
		return nil, err
	}
	cfg := r.cfg
	cfg.Stream.Sources = set
	cfg.Stream.Since = time.Time{}
	cfg.Stream.LostPeriods = r.lostPeriods(out)
	results := []*StreamResult{}
	for _, v := range set.Active() {
		if !slices.Contains(out.SourcesInDoubt, v.Aggregate) {
			continue
		}
		plan := planSourceStream(ctx, cfg, v.Aggregate)
		err := plan.preview(ctx)
		if errors.Is(err, errRequired) { // the report's own error names the next step
			err = nil
		}
		results = append(results, plan.close(withNextStep(v.Aggregate, err)))
	}
	return results, nil
}
