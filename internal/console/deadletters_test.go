package console_test

import (
	"html"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// For a row from before Ebb, a retry charges an old booking.
func TestDeadLetters_AskBeforeOfferingADecision(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers)
		SELECT $1, 0, n, 'some reason', '[]' FROM generate_series(1, 2) n`, bookingTopic)
	require.NoError(t, err)
	const mayDiffer = "The answer may differ"
	for _, code := range []sagastore.DeadLetterCode{
		sagastore.DeadLetterUnprocessable, sagastore.DeadLetterUnmentioned,
		sagastore.DeadLetterReusedID, sagastore.DeadLetterDoubtfulEvent, sagastore.DeadLetterDoubtfulCancel,
	} {
		_, err := b.pool.Exec(t.Context(), "UPDATE ebb.dead_letters SET code = $1", code)
		require.NoError(t, err)
		q := explain.QuestionAbout(code)
		for _, path := range []string{"/deadletters/1", "/deadletters/retry?id=1", "/deadletters/retry"} {
			page := html.UnescapeString(b.get(path).text)
			for _, part := range []string{q.Text, q.RetryIf, q.DismissIf} {
				require.Contains(t, page, part, path)
			}
		}
	}
	require.Contains(t, b.get("/deadletters/retry").text, mayDiffer)
	require.NotContains(t, b.get("/deadletters/retry?id=1").text, mayDiffer)

	b.hold("changed")
	require.Contains(t, b.get("/deadletters/retry?cause=held").text, explain.QuestionAbout(sagastore.DeadLetterHeld).Text)
}

func TestDeadLetters_OfferNoRetryOfExpiredOutcome(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, code)
		VALUES ($1, 0, 1, 'some reason', '[]', $2)`, bookingTopic, sagastore.DeadLetterExpiredOutcome)
	require.NoError(t, err)
	for _, path := range []string{"/deadletters", "/deadletters/1"} {
		page := b.get(path).text
		require.Contains(t, page, "Dismiss…", path)
		require.NotContains(t, page, "Retry or dismiss…", path)
	}
	preview := b.get("/deadletters/retry?id=1").text
	require.Contains(t, preview, "Dismiss 1 dead letter?")
	require.NotContains(t, preview, "Fix the cause")
}
