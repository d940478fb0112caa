package dbidentity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Reach holds, for each partition, the offset from which no record was stored in the database. An event is
// sent only after it has been stored, so the events beyond the reach were never sent.
type Reach map[string]int64

func reachKey(topicID [16]byte, p topics.TopicPartition) string {
	return fmt.Sprintf("%s/%s/%d", p.Topic, uuid.UUID(topicID), p.Partition)
}

// Next returns the offset that follows the last record of a partition that may have been stored.
func (r Reach) Next(topicID [16]byte, p topics.TopicPartition) int64 { return r[reachKey(topicID, p)] }

func (r Reach) extend(key string, next int64) { r[key] = max(r[key], next) }

// extendToOffsets makes r include the records that any consumer group has stored.
func (r Reach) extendToOffsets(byGroup map[string]map[topics.TopicPartition]topics.Position) {
	for _, positions := range byGroup {
		for p, at := range positions {
			r.extend(reachKey(at.TopicID, p), at.Next)
		}
	}
}

// announcementPrefix starts the key of an announcement. No key is announced twice, so deleting one cannot
// delete a later announcement.
const announcementPrefix = "process/"

func newAnnouncementKey() string { return announcementPrefix + uuid.NewString() }

// announcement is the value of an announcement, and of the report that replaces it.
type announcement struct {
	// Process is "HOST/PID", which may be followed by the service in parentheses.
	Process string `json:"process"`
	// Identity is the number of the database's identity. A report has none, because it holds for every database.
	Identity int   `json:"identity,omitempty"`
	Reported bool  `json:"reported,omitempty"`
	Reach    Reach `json:"reach,omitempty"`
}

// storedAnnouncement is an announcement or a report that was read from the topic.
type storedAnnouncement struct {
	announcement
	key        string
	offset     int64
	unreadable bool
}

// reachOf returns the reach that covers all reports in a list.
func reachOf(list []storedAnnouncement) Reach {
	reach := Reach{}
	for _, a := range list {
		for key, next := range a.Reach {
			reach.extend(key, next)
		}
	}
	return reach
}

// write writes a record whose value is v as JSON, and returns its offset.
func (k *kafka) write(ctx context.Context, key string, v any) (int64, error) {
	value, err := json.Marshal(v)
	if err != nil {
		return 0, err
	}
	record := &kgo.Record{Topic: k.topic, Key: []byte(key), Value: value}
	if err := topics.Produce(ctx, k.client, record); err != nil {
		return 0, fmt.Errorf("write to topic %s: %w", k.topic, err)
	}
	return record.Offset, nil
}

// writeReport writes a report, which replaces the announcement that has its key.
func (k *kafka) writeReport(ctx context.Context, key string, reach Reach) error {
	_, err := k.write(ctx, key, announcement{Process: process.Name(), Reported: true, Reach: reach})
	return err
}

func (k *kafka) deleteRecord(ctx context.Context, key string) error {
	if err := topics.Produce(ctx, k.client, &kgo.Record{Topic: k.topic, Key: []byte(key)}); err != nil {
		return fmt.Errorf("delete record %s from topic %s: %w", key, k.topic, err)
	}
	return nil
}

// readLatest returns the latest record of each key that has a prefix, unless the key has been deleted.
func (k *kafka) readLatest(ctx context.Context, prefix string) (map[string]*kgo.Record, error) {
	records, err := topicread.All(ctx, k.client, k.topic)
	if err != nil {
		return nil, err
	}
	latest := map[string]*kgo.Record{}
	for _, r := range records {
		key := string(r.Key)
		switch {
		case !strings.HasPrefix(key, prefix):
		case r.Value == nil:
			delete(latest, key)
		default:
			latest[key] = r
		}
	}
	return latest, nil
}

// readAnnouncements returns the announcements and reports that have not been replaced or deleted, in no order.
func (k *kafka) readAnnouncements(ctx context.Context) ([]storedAnnouncement, error) {
	records, err := k.readLatest(ctx, announcementPrefix)
	if err != nil {
		return nil, err
	}
	var list []storedAnnouncement
	for key, r := range records {
		a := storedAnnouncement{key: key, offset: r.Offset}
		a.unreadable = json.Unmarshal(r.Value, &a.announcement) != nil
		list = append(list, a)
	}
	return list, nil
}

// readAnnouncementsAtRest is like readAnnouncements, but starts over if the topic changes meanwhile. Compaction
// could then remove an announcement in favor of a report that lies beyond the end of the read. It also returns the
// state of the topic.
func (k *kafka) readAnnouncementsAtRest(ctx context.Context) ([]storedAnnouncement, topics.Topic, error) {
	for {
		before, err := topics.Observe(ctx, k.client, k.topic)
		if err != nil {
			return nil, topics.Topic{}, err
		}
		list, err := k.readAnnouncements(ctx)
		if err != nil {
			return nil, topics.Topic{}, err
		}
		after, err := topics.Observe(ctx, k.client, k.topic)
		if err != nil {
			return nil, topics.Topic{}, err
		}
		if maps.Equal(before[k.topic].Partitions, after[k.topic].Partitions) {
			return list, after[k.topic], nil
		}
	}
}

// ReportedSoFar returns the reach of the reports that Kafka has now. It shows that the topics once had those records,
// but not that later ones were never stored. It changes nothing.
func (r *Recovery) ReportedSoFar(ctx context.Context) (Reach, error) {
	list, err := r.checker.kafka.readAnnouncements(ctx)
	if err != nil {
		return nil, err
	}
	return reachOf(list), nil
}

// Reports is what the processes have reported about the records that they stored. Exactly one field is set.
type Reports struct {
	// Reach covers every record that any state of the database has had.
	Reach Reach
	// WhyUnknown says why the reach is unknown, such as "there is no report from process web-1/7".
	WhyUnknown string
}

// baseline is what the database knows about the announcements.
type baseline struct {
	// identity is the number of the last identity whose recovery has finished. That recovery has accounted for the
	// processes of earlier identities. It is 0 if the database has never been used.
	identity int
	// startedAt is when that recovery began.
	startedAt time.Time
	// position is where the announcements begin that the database has not fenced off.
	position topics.Position
	// allInDoubt is the reason that an unfinished recovery has saved, or "".
	allInDoubt string
}

const baselineSQL = `SELECT number, started_at, kafka, announced_from,
		(SELECT coalesce(max(all_in_doubt), '') FROM ebb.database_identities later WHERE later.number > i.number)
	FROM ebb.database_identities i WHERE finished_at IS NOT NULL ORDER BY number DESC LIMIT 1`

func (r *Recovery) readBaseline(ctx context.Context) (baseline, error) {
	var b baseline
	err := r.checker.conn.QueryRow(ctx, baselineSQL).Scan(&b.identity, &b.startedAt, &b.position.TopicID, &b.position.Next, &b.allInDoubt)
	if errors.Is(err, pgx.ErrNoRows) {
		return baseline{}, nil
	}
	if err != nil {
		return baseline{}, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	return b, nil
}

// AwaitReports returns the reports once every process that has announced itself has reported, or after
// Config.ReportTimeout. Call it after Begin, because until then a process can announce itself on the old primary.
func (r *Recovery) AwaitReports(ctx context.Context) (Reports, error) {
	c := r.checker
	b, err := r.readBaseline(ctx)
	if err != nil {
		return Reports{}, err
	}
	if b.identity == 0 {
		return Reports{WhyUnknown: "this database has never been used"}, nil
	}
	if b.allInDoubt != "" {
		return Reports{WhyUnknown: b.allInDoubt}, nil
	}
	deadline := time.Now().Add(c.cfg.ReportTimeout)
	for {
		list, topic, err := c.kafka.readAnnouncementsAtRest(ctx)
		if err != nil {
			return Reports{}, err
		}
		silent := silentProcesses(list, b.identity)
		switch verdict := topics.Assess(b.position, topic, 0); {
		case verdict != topics.Intact:
			return Reports{WhyUnknown: fmt.Sprintf("topic %s may have lost announcements (%s)", c.kafka.topic, verdict)}, nil
		case len(list) == 0:
			return Reports{WhyUnknown: "no process has announced itself in topic " + c.kafka.topic}, nil
		case slices.ContainsFunc(list, func(a storedAnnouncement) bool { return a.unreadable }):
			return Reports{WhyUnknown: fmt.Sprintf("topic %s has an unreadable announcement", c.kafka.topic)}, nil
		case len(silent) == 0:
			return Reports{Reach: reachOf(list)}, nil
		case time.Now().After(deadline):
			return Reports{WhyUnknown: "there is no report from process " + strings.Join(silent, ", ")}, nil
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return Reports{}, ctx.Err()
		}
	}
}

// silentProcesses returns the sorted names of the processes that have announced themselves under an identity or a later
// one, and have not reported.
func silentProcesses(list []storedAnnouncement, identity int) []string {
	var names []string
	for _, a := range list {
		if !a.Reported && a.Identity >= identity {
			names = append(names, a.Process)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// SaveAllInDoubt saves why the recovery puts every new event in doubt, for [UnreviewedFailovers]. AwaitReports then
// returns that reason until a recovery has finished. Call it before storing the events, which can destroy the evidence.
func (r *Recovery) SaveAllInDoubt(ctx context.Context, id Identity, reason string) error {
	_, err := r.checker.conn.Exec(ctx, "UPDATE ebb.database_identities SET all_in_doubt = $2 WHERE number = $1", id.Number, reason)
	if err != nil {
		return fmt.Errorf("save the reason for the doubt: %w", err)
	}
	return nil
}

// ReportStored reports the records that the recovery has stored, as a process does. Call it before Finish, after
// which their events can be sent.
func (r *Recovery) ReportStored(ctx context.Context) error {
	stored, err := sagastore.AllOffsets(ctx, r.checker.conn)
	if err != nil {
		return err
	}
	reach := Reach{}
	reach.extendToOffsets(stored)
	return r.checker.kafka.writeReport(ctx, newAnnouncementKey(), reach)
}
