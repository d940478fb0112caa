package dbidentity

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/schemas"
)

// History compares the topics in Kafka with those that the database was last verified against.
//
// Deleting a topic also deletes its committed offsets, which are the only evidence of a file-level
// restore. Such a restore restarts the server, so a lost topic is harmless only if the server has
// been running since the last check.
type History struct {
	// Topics lists the event topics of this installation, whether or not they exist.
	Topics []string
	// Lost lists the topics that were deleted or recreated since the last check.
	Lost []string
	// Restarted reports whether the server has restarted, or was replaced, since the last check.
	Restarted bool

	// changed maps each topic with a stale row to its ID, which is zero if the topic does not
	// exist.
	changed map[string][16]byte
}

// check rejects a database that may have been restored without leaving evidence.
func (h History) check() error {
	if len(h.Lost) == 0 || !h.Restarted {
		return nil
	}
	return reject(Unverifiable, "the database may have been restored: PostgreSQL has restarted and Kafka has lost %s",
		strings.Join(h.Lost, ", "))
}

// checkAndSaveHistory runs the check and records its success.
func (c *Checker) checkAndSaveHistory(ctx context.Context, server Server) error {
	h, err := c.readHistory(ctx, server)
	if err != nil {
		return err
	}
	if err := h.check(); err != nil {
		return err
	}
	if err := c.checkTail(ctx, h); err != nil {
		return err
	}
	return c.saveHistory(ctx, server, h)
}

type verifiedTopic struct {
	id       [16]byte
	instance string // empty if the topic was never verified
}

func (c *Checker) readHistory(ctx context.Context, server Server) (History, error) {
	always := append(schemas.OwnTopics(c.cfg.Namespace), c.kafka.topic)
	rows, _ := c.conn.Query(ctx, `SELECT topic, coalesce(topic_id, $3), coalesce(instance, '')
		FROM (SELECT unnest($1::text[]) UNION SELECT ebb.topic_of(aggregate, $2) FROM ebb.destinations) AS t (topic)
		LEFT JOIN ebb.verified_topics USING (topic)`, always, c.cfg.Namespace.Topic(""), [16]byte{})
	verified := map[string]verifiedTopic{}
	var name string
	var row verifiedTopic
	if _, err := pgx.ForEachRow(rows, []any{&name, &row.id, &row.instance}, func() error { verified[name] = row; return nil }); err != nil {
		return History{}, fmt.Errorf("read ebb.verified_topics: %w", err)
	}
	observed, err := topics.ObserveIDs(ctx, c.kafka.client, slices.Collect(maps.Keys(verified))...)
	if err != nil {
		return History{}, err
	}
	h := History{Restarted: verified[c.kafka.topic].instance != server.instance(), changed: map[string][16]byte{}}
	for _, name := range slices.Sorted(maps.Keys(observed)) {
		was := verified[name]
		topic := observed[name]
		if was != (verifiedTopic{topic.ID, server.instance()}) {
			h.changed[name] = topic.ID
		}
		if name == c.kafka.topic {
			continue
		}
		h.Topics = append(h.Topics, name)
		existed := was.id != [16]byte{}
		if existed && topics.AssessID(was.id, topic) != topics.Intact {
			h.Lost = append(h.Lost, name)
		}
	}
	return h, nil
}

// saveHistory records that the database is consistent with the current topics.
func (c *Checker) saveHistory(ctx context.Context, server Server, h History) error {
	if len(h.changed) == 0 || c.cfg.ReadOnly {
		return nil
	}
	names := slices.Sorted(maps.Keys(h.changed)) // a fixed lock order for concurrent services
	ids := make([][16]byte, len(names))
	for i, name := range names {
		ids[i] = h.changed[name]
	}
	_, err := c.conn.Exec(ctx, `INSERT INTO ebb.verified_topics (topic, topic_id, instance) SELECT *, $3 FROM unnest($1::text[], $2::uuid[])
		ON CONFLICT (topic) DO UPDATE SET topic_id = excluded.topic_id, instance = excluded.instance`, names, ids, server.instance())
	if err != nil {
		return fmt.Errorf("update ebb.verified_topics: %w", err)
	}
	return nil
}
