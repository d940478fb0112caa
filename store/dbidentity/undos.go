package dbidentity

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/store/sagastore"
)

// undosPrefix starts the key of an undosRecord. The rest is a hash of the value, so that compaction removes repeats.
const undosPrefix = "undos/"

// undosRetention is how long an undosRecord is kept. It equals the default retention of the other records that a
// recovery reads.
const undosRetention = 30 * 24 * time.Hour

// undosRecord is the value of a record that announces undos.
type undosRecord struct {
	// Identity is the number of the database's identity.
	Identity int                    `json:"identity"`
	Undos    []sagastore.UndoNotice `json:"undos"`
}

// announcedUndo is a notice under the identity with a number. A recovery may ignore those of earlier identities.
type announcedUndo struct {
	identity int
	notice   sagastore.UndoNotice
}

// maxAnnouncedUndos limits how many notices an Announcer remembers.
const maxAnnouncedUndos = 50_000

// AnnounceUndos implements [sagastore.Announcer]. It returns [ErrNotVerified] unless the database is admitted, or
// if a recovery has begun, which may have missed the notices.
//
// An announcement that has started continues after ctx ends, and its success is remembered. A caller that has little
// time therefore succeeds when it tries again, even if Kafka is slow.
func (a *Announcer) AnnounceUndos(ctx context.Context, notices []sagastore.UndoNotice) error {
	number, _ := a.checker.admitted()
	if number == 0 || a.checker.Verified() != nil {
		return ErrNotVerified
	}
	undos := undosRecord{Identity: number, Undos: slices.Clone(notices)}
	if a.hasAnnounced(undos) {
		return nil
	}
	select {
	case a.undosLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() {
		defer func() { <-a.undosLock }()
		done <- a.writeAndRemember(undos)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *Announcer) hasAnnounced(undos undosRecord) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !slices.ContainsFunc(undos.Undos, func(n sagastore.UndoNotice) bool { return !a.announcedUndos[announcedUndo{undos.Identity, n}] })
}

func (a *Announcer) remember(undos undosRecord) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.announcedUndos) > maxAnnouncedUndos {
		clear(a.announcedUndos)
	}
	for _, n := range undos.Undos {
		a.announcedUndos[announcedUndo{undos.Identity, n}] = true
	}
}

// writeAndRemember announces undos. The caller must hold undosLock.
func (a *Announcer) writeAndRemember(undos undosRecord) error {
	if a.undosCtx.Err() != nil {
		return errAnnouncerClosed
	}
	ctx, cancel := context.WithTimeout(a.undosCtx, announceTimeout)
	defer cancel()
	if a.undosKafka == nil {
		k, err := a.newKafka()
		if err != nil {
			return err
		}
		a.undosKafka = k
	}
	if err := a.undosKafka.writeUndos(ctx, undos); err != nil {
		return err
	}
	if err := a.checkIdentity(ctx, a.undosKafka); err != nil {
		return err
	}
	a.remember(undos)
	return nil
}

func (a *Announcer) closeUndosKafka() {
	a.cancelUndos()
	a.undosLock <- struct{}{}
	defer func() { <-a.undosLock }()
	if a.undosKafka != nil {
		a.undosKafka.client.Close()
		a.undosKafka = nil
	}
}

func (k *kafka) writeUndos(ctx context.Context, undos undosRecord) error {
	value, err := json.Marshal(undos)
	if err != nil {
		return err
	}
	key := undosPrefix + uuid.NewSHA1(uuid.Nil, value).String()
	if err := topics.Produce(ctx, k.client, &kgo.Record{Topic: k.topic, Key: []byte(key), Value: value}); err != nil {
		return fmt.Errorf("write to topic %s: %w", k.topic, err)
	}
	return nil
}

// readUndos returns the records that announce undos and have not been deleted, by key.
func (k *kafka) readUndos(ctx context.Context) (map[string]*kgo.Record, error) {
	records, err := topicread.All(ctx, k.client, k.topic)
	if err != nil {
		return nil, err
	}
	latest := map[string]*kgo.Record{}
	for _, r := range records {
		key := string(r.Key)
		switch {
		case !strings.HasPrefix(key, undosPrefix):
		case r.Value == nil:
			delete(latest, key)
		default:
			latest[key] = r
		}
	}
	return latest, nil
}

func (k *kafka) deleteExpiredUndos(ctx context.Context) error {
	records, err := k.readUndos(ctx)
	if err != nil {
		return err
	}
	for key, r := range records {
		if time.Since(r.Timestamp) < undosRetention {
			continue
		}
		if err := k.deleteAnnouncement(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// AnnouncedUndos returns the notices since the last finished recovery that the database knows, which has accounted for
// the earlier ones. Call it after Begin, because until then a process can announce more on the old primary.
func (r *Recovery) AnnouncedUndos(ctx context.Context) ([]sagastore.UndoNotice, error) {
	const finishedSQL = "SELECT coalesce(max(number), 0) FROM ebb.database_identities WHERE finished_at IS NOT NULL"
	var finished int
	if err := r.checker.conn.QueryRow(ctx, finishedSQL).Scan(&finished); err != nil {
		return nil, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	records, err := r.checker.kafka.readUndos(ctx)
	if err != nil {
		return nil, err
	}
	var notices []sagastore.UndoNotice
	for _, record := range records {
		var value undosRecord
		if json.Unmarshal(record.Value, &value) != nil {
			continue // Ebb has not written it
		}
		if value.Identity >= finished {
			notices = append(notices, value.Undos...)
		}
	}
	return notices, nil
}
