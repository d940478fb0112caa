package dbidentity

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/store/sagastore"
)

// Reach holds, for each partition, the offset from which no record was stored in the database. An event is
// sent only after it has been stored, so the events beyond the reach were never sent.
type Reach map[string]int64

func reachKey(topicID [16]byte, p topics.TopicPartition) string {
	return fmt.Sprintf("%s/%s/%d", p.Topic, uuid.UUID(topicID), p.Partition)
}

// Includes reports whether the record at an offset may have been stored.
func (r Reach) Includes(topicID [16]byte, p topics.TopicPartition, offset int64) bool {
	return offset < r[reachKey(topicID, p)]
}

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
	Installation uuid.UUID `json:"installation"`
	// Process is "HOST/PID".
	Process  string `json:"process"`
	Reported bool   `json:"reported,omitempty"`
	Reach    Reach  `json:"reach,omitempty"`
}

// writeAnnouncement writes an announcement or a report, and returns its offset.
func (k *kafka) writeAnnouncement(ctx context.Context, key string, a announcement) (int64, error) {
	value, err := json.Marshal(a)
	if err != nil {
		return 0, err
	}
	record := &kgo.Record{Topic: k.topic, Key: []byte(key), Value: value}
	if err := topics.Produce(ctx, k.client, record); err != nil {
		return 0, fmt.Errorf("write to topic %s: %w", k.topic, err)
	}
	return record.Offset, nil
}

// readAnnouncements returns the latest record of each announcement that has not been deleted, by key.
func (k *kafka) readAnnouncements(ctx context.Context) (map[string]*kgo.Record, error) {
	records, err := topicread.All(ctx, k.client, k.topic)
	if err != nil {
		return nil, err
	}
	latest := map[string]*kgo.Record{}
	for _, r := range records {
		key := string(r.Key)
		switch {
		case !strings.HasPrefix(key, announcementPrefix):
		case r.Value == nil:
			delete(latest, key)
		default:
			latest[key] = r
		}
	}
	return latest, nil
}

// Reports is what the processes have reported about the records that they stored.
type Reports struct {
	// Reach covers every record that any state of the database has had. It is nil if that is unknown.
	Reach Reach
	// Unreported names the processes that have not reported, as "HOST/PID". Reach is then nil.
	Unreported []string
}

// AwaitReports returns the reports once every process that has announced itself has reported, or after
// Config.ReportTimeout. Call it after Begin, because until then a process can announce itself on the old primary.
func (r *Recovery) AwaitReports(ctx context.Context, id Identity) (Reports, error) {
	// Announcements are lost with their topic, and a database that was never used has none.
	var sameTopic bool
	err := r.checker.conn.QueryRow(ctx, `SELECT coalesce((SELECT kafka = $1::text::uuid FROM ebb.database_identities
		WHERE finished_at IS NOT NULL ORDER BY number DESC LIMIT 1), false)`, id.Kafka.String()).Scan(&sameTopic)
	if err != nil {
		return Reports{}, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	if !sameTopic {
		return Reports{}, nil
	}
	deadline := time.Now().Add(r.checker.cfg.ReportTimeout)
	for {
		records, err := r.checker.kafka.readAnnouncementsAtRest(ctx)
		if err != nil {
			return Reports{}, err
		}
		reports := combineReports(records, id.Installation)
		if len(reports.Unreported) == 0 || time.Now().After(deadline) {
			return reports, nil
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return Reports{}, ctx.Err()
		}
	}
}

// readAnnouncementsAtRest is like readAnnouncements, but starts over if the topic grows meanwhile. Compaction
// could then remove an announcement in favor of a report that lies beyond the end of the read.
func (k *kafka) readAnnouncementsAtRest(ctx context.Context) (map[string]*kgo.Record, error) {
	for {
		before, err := topics.Observe(ctx, k.client, k.topic)
		if err != nil {
			return nil, err
		}
		records, err := k.readAnnouncements(ctx)
		if err != nil {
			return nil, err
		}
		after, err := topics.Observe(ctx, k.client, k.topic)
		if err != nil {
			return nil, err
		}
		if maps.Equal(before[k.topic].Partitions, after[k.topic].Partitions) {
			return records, nil
		}
	}
}

func combineReports(records map[string]*kgo.Record, installation uuid.UUID) Reports {
	reach := Reach{}
	known := len(records) > 0
	var unreported []string
	for _, record := range records {
		var a announcement
		err := json.Unmarshal(record.Value, &a)
		switch {
		case err != nil, a.Installation != installation: // another installation may have deleted announcements of this one
			known = false
		case !a.Reported:
			known = false
			unreported = append(unreported, a.Process)
		}
		for key, next := range a.Reach {
			reach.extend(key, next)
		}
	}
	if known {
		return Reports{Reach: reach}
	}
	slices.Sort(unreported)
	return Reports{Unreported: slices.Compact(unreported)}
}

// ReportStored reports the records that the recovery has stored, as a process does. Call it before Finish, after
// which their events can be sent. unreported is from [Reports], and is saved for [UnreviewedFailovers].
func (r *Recovery) ReportStored(ctx context.Context, id Identity, unreported []string) error {
	c := r.checker
	// A rerun must keep the names, because the events that the first run has stored remain in doubt.
	_, err := c.conn.Exec(ctx, "UPDATE ebb.database_identities SET unreported = coalesce($2, unreported) WHERE number = $1",
		id.Number, unreported)
	if err != nil {
		return fmt.Errorf("save the processes that have not reported: %w", err)
	}
	stored, err := sagastore.AllOffsets(ctx, c.conn)
	if err != nil {
		return err
	}
	report := announcement{Installation: id.Installation, Process: processName(), Reported: true, Reach: Reach{}}
	report.Reach.extendToOffsets(stored)
	_, err = c.kafka.writeAnnouncement(ctx, newAnnouncementKey(), report)
	return err
}
