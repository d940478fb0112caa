package dbidentity_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// The old primary is still writable, and its compensator has just reached Kafka again.
func TestAnnounceUndos_FailsOnceARecoveryHasBegun(t *testing.T) {
	t.Parallel()
	b := setup(t)
	late := b.consumer()
	notices := []sagastore.UndoNotice{{Saga: uuid.New()}}
	require.NoError(t, late.AnnounceUndos(t.Context(), notices))
	b.begin()
	b.exec("DELETE FROM ebb.database_identities WHERE number = 2")
	another := []sagastore.UndoNotice{{Saga: uuid.New()}}
	require.ErrorIs(t, late.AnnounceUndos(t.Context(), another), dbidentity.ErrNotVerified)
	require.ErrorIs(t, late.AnnounceUndos(t.Context(), another), dbidentity.ErrNotVerified, "a failure is not remembered")
}

func TestAnnounceUndos_SucceedsForACallerThatCannotWait(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	notices := []sagastore.UndoNotice{{Saga: uuid.New()}}
	testkit.Eventually(t, func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Microsecond)
		defer cancel()
		return c.AnnounceUndos(ctx, notices) == nil, "no announcement has succeeded"
	})

	r, _ := b.begin()
	found, err := r.AnnouncedUndos(t.Context())
	require.NoError(t, err)
	require.Equal(t, notices, found.Notices)
}

func TestReplaceEarlier_DeletesOnlyExpiredUndos(t *testing.T) {
	t.Parallel()
	b := setup(t)
	c := b.consumer()
	recent := []sagastore.UndoNotice{{Saga: uuid.New(), Redo: "taxi", Since: 2}}
	require.NoError(t, c.AnnounceUndos(t.Context(), recent))
	expired := &kgo.Record{
		Topic: names.Default.IdentityTopic(), Key: []byte("undos/expired"), Timestamp: time.Now().AddDate(0, 0, -31),
		Value: []byte(`{"identity": 1, "undos": [{"saga": "` + uuid.NewString() + `"}]}`),
	}
	require.NoError(t, b.client().ProduceSync(t.Context(), expired).FirstErr())
	b.startAndStop()

	r, _ := b.begin()
	found, err := r.AnnouncedUndos(t.Context())
	require.NoError(t, err)
	require.Equal(t, recent, found.Notices)
}

func TestAnnouncedUndos_CountsUnreadableRecordsSinceTheLastRecovery(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.consumer()
	topic := names.Default.IdentityTopic()
	earlier := &kgo.Record{Topic: topic, Key: []byte("undos/earlier"), Value: []byte("{"), Timestamp: time.Now().AddDate(0, 0, -1)}
	later := &kgo.Record{Topic: topic, Key: []byte("undos/later"), Value: []byte("{"), Timestamp: time.Now().Add(time.Minute)}
	require.NoError(t, b.client().ProduceSync(t.Context(), earlier, later).FirstErr())

	r, _ := b.begin()
	found, err := r.AnnouncedUndos(t.Context())
	require.NoError(t, err)
	require.Equal(t, dbidentity.AnnouncedUndos{Unreadable: 1}, found)
}
