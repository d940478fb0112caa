package dbidentity

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/store/sagastore"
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
	_, err = k.write(ctx, key, json.RawMessage(value))
	return err
}

func (k *kafka) deleteExpiredUndos(ctx context.Context) error {
	records, err := k.readLatest(ctx, undosPrefix)
	if err != nil {
		return err
	}
	for key, r := range records {
		if time.Since(r.Timestamp) < undosRetention {
			continue
		}
		if err := k.deleteRecord(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// AnnouncedUndos is what the identity topic says about undos that may have been sent.
type AnnouncedUndos struct {
	Notices []sagastore.UndoNotice
	// Unreadable counts the records that cannot be decoded. Their undos are unknown.
	Unreadable int
}

// AnnouncedUndos returns the notices since the last finished recovery that the database knows, which has accounted for
// the earlier ones. Call it after Begin, because until then a process can announce more on the old primary.
func (r *Recovery) AnnouncedUndos(ctx context.Context) (AnnouncedUndos, error) {
	b, err := r.readBaseline(ctx)
	if err != nil {
		return AnnouncedUndos{}, err
	}
	records, err := r.checker.kafka.readLatest(ctx, undosPrefix)
	if err != nil {
		return AnnouncedUndos{}, err
	}
	var undos AnnouncedUndos
	for _, record := range records {
		var value undosRecord
		err := json.Unmarshal(record.Value, &value)
		switch {
		case err == nil && value.Identity >= b.identity:
			undos.Notices = append(undos.Notices, value.Undos...)
		case err != nil && !record.Timestamp.Before(b.startedAt):
			undos.Unreadable++
		}
	}
	return undos, nil
}
