package sagastore

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// A process without the key must not send an empty event or park the order. The step waits for a
// process that has the key.
func TestStore_EncryptsEvents(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	keys := testKeys(t, "k")
	b.cfg.Keyring = keys
	b.read("a", event(1, "OrderCreated", "card-4111", 1))
	require.Equal(t, []string{"t"}, b.texts(`SELECT (encrypted AND payload IS NULL
		AND position(convert_to('card-4111', 'UTF8') in body) = 0)::text::"char"::text FROM ebb.events`))

	b.cfg.Keyring = keyring.Keyring{}
	require.Empty(t, b.claim("a"))
	waiting := b.saga(1).Steps[0]
	require.Equal(t, "READY", waiting.State)
	require.Contains(t, waiting.Reason, "not in EBB_ENCRYPTION_KEY")
	_, err := b.Steps.OpenStep(t.Context(), eventID(1), "a", saga.Do)
	require.ErrorContains(t, err, "not in EBB_ENCRYPTION_KEY")

	b.cfg.Keyring = keys
	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.steps SET next_attempt_at = clock_timestamp() - $1::interval", time.Second)
	require.NoError(t, err)
	claimed := b.claim("a")
	require.Len(t, claimed, 1)
	require.JSONEq(t, `{"orderId":"card-4111"}`, string(claimed[0].EventBody))
}

func testKeys(t *testing.T, letters ...string) keyring.Keyring {
	t.Helper()
	var encoded []string
	for _, letter := range letters {
		encoded = append(encoded, base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, 32))))
	}
	keys, err := keyring.Parse(strings.Join(encoded, ","))
	require.NoError(t, err)
	return keys
}

// The event and the request predate the first key.
func TestStore_EncryptsBodiesAcrossRotation(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	c := b.pendingOrder(1, "psp-1")
	b.cfg.Keyring = testKeys(t, "a")
	b.requireDelivery(byID("psp-1"), saga.OutcomeSucceeded, saga.DeliveryApplied)
	b.requireDelivery(byID("psp-1"), saga.OutcomeRejected, saga.DeliveryConflict)
	require.Empty(t, b.texts("SELECT 'call' FROM ebb.calls WHERE position('payload ' in response_body) > 0"))
	require.NotContains(t, b.checkpointData(), hex.EncodeToString([]byte("payload ")))

	b.cfg.Keyring = testKeys(t, "b", "a")
	require.NoError(t, b.Operator.DismissConflict(t.Context(), c.Saga, "pay", saga.Do, operatorKim))
	before := b.writes()
	b.requireDelivery(byID("psp-1"), saga.OutcomeRejected, saga.DeliveryConflict)
	require.Equal(t, before, b.writes(), "a redelivered payload is recognized")
	step, _, err := b.Steps.FindSucceededCall(t.Context(), "pay", saga.Do, time.Hour)
	require.NoError(t, err)
	require.Equal(t, "payload SUCCEEDED", string(step.Response))

	b.cfg.Keyring = testKeys(t, "b")
	_, _, err = b.Steps.FindSucceededCall(t.Context(), "pay", saga.Do, time.Hour)
	require.ErrorAs(t, err, new(*keyring.KeyError))
}

func TestEncryptBody_RoundTrips(t *testing.T) {
	t.Parallel()
	for _, keys := range []keyring.Keyring{{}, testKeys(t, "a")} {
		u := &unitOfWork{store: newCore(Config{Keyring: keys}), rows: &rows{}}
		for _, body := range []string{"", "{}", bodyMarker + "0badc0de:forged", escapeMarker + "x"} {
			got, err := u.store.keys.DecryptBody(u.encryptBody([]byte(body), eventID(1)), eventID(1))
			require.NoError(t, err)
			require.Equal(t, body, string(got))
		}
	}
}

func TestDecryptStep_RestoresBodiesWithOrWithoutKey(t *testing.T) {
	t.Parallel()
	writer := &unitOfWork{store: newCore(Config{Keyring: testKeys(t, "a")}), rows: &rows{}}
	published := LostStep{PublishedStep: saga.PublishedStep{Saga: eventID(1)}, Undo: writer.encryptBody([]byte("refund"), eventID(1))}
	for _, keys := range []keyring.Keyring{{}, testKeys(t, "a"), testKeys(t, "b")} {
		recovery := &unitOfWork{store: newCore(Config{Keyring: keys}), rows: &rows{restored: true}}
		stored := recovery.encryptBody(recovery.store.keys.DecryptStep(published).Undo, eventID(1))
		require.NotContains(t, string(stored), "refund")
		got, err := writer.store.keys.DecryptBody(stored, eventID(1))
		require.NoError(t, err)
		require.Equal(t, "refund", string(got))
	}
}

func TestCheckpoint_KeepsEncryptedResponseAtLimit(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	c := b.pendingOrder(1, "psp-1")
	b.requireDelivery(byID("psp-1"), saga.OutcomeSucceeded, saga.DeliveryApplied)
	writer := &unitOfWork{store: newCore(Config{Keyring: testKeys(t, "a")}), rows: &rows{}}
	stored := writer.encryptBody(make([]byte, maxEventBody), c.Saga)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.calls SET response_body = $1 WHERE settled", stored)
	require.NoError(t, err)
	err = pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error { return PublishCheckpoints(t.Context(), tx, []saga.ID{c.Saga}) })
	require.NoError(t, err)
	require.Contains(t, b.checkpointData(), hex.EncodeToString(stored))
}

func TestStore_CommandsRequireKeyOfNewestEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	ctx := t.Context()
	require.NoError(t, b.Keys.CheckKey(ctx), "no event is stored")
	b.cfg.Keyring = testKeys(t, "a")
	b.read("a", event(1, "OrderCreated", "first", 1))

	for _, keys := range []keyring.Keyring{{}, testKeys(t, "b")} {
		b.cfg.Keyring = keys
		require.ErrorAs(t, b.Inbox.StoreEvents(ctx, []*Event{{}}), new(*keyring.KeyError))
		require.ErrorAs(t, b.DeadLetters.Retry(ctx, operatorKim, RetriedLetter{}), new(*keyring.KeyError))
		require.ErrorAs(t, b.DeadLetters.DecideHeld(ctx, HeldDecision{Release: []HeldID{{}}}, operatorKim), new(*keyring.KeyError))
	}
	b.cfg.Keyring = testKeys(t, "b", "a")
	require.NoError(t, b.Keys.CheckKey(ctx), "the key was rotated")

	b.cfg.Keyring = keyring.Keyring{}
	b.read("a", event(2, "OrderCreated", "second", 1))
	require.NoError(t, b.Keys.CheckKey(ctx), "the services have turned encryption off")
}
