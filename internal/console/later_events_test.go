package console_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestCancelPreview_TellsOfLaterEvents(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	want := map[string]string{
		"kept":    "Its call to to-booking stays in effect, because it has no undo. booking/kept",
		"undone":  "Its call to to-booking is undone. booking/undone",
		"unsent":  "Its call to to-booking is never made. booking/unsent",
		"unknown": "Its call to to-booking may have taken effect, and is undone if so. booking/unknown",
	}
	for id, outcome := range map[string]saga.Outcome{
		"kept": saga.OutcomeSucceeded, "undone": saga.OutcomeSucceeded, "unsent": saga.OutcomeNotSent, "unknown": saga.OutcomeUnknown,
	} {
		b.consume("booking/"+id, 1, `{}`, saga.OutcomeSucceeded)
		b.consume("booking/"+id, 2, `{}`, outcome)
	}
	b.exec(`UPDATE ebb.steps SET undo_mode = 'pinned'
		WHERE saga_id IN (SELECT id FROM ebb.sagas WHERE kind = 'change' AND aggregate_id = 'undone')`)
	plain := b.consume("booking/plain", 1, `{}`, saga.OutcomeSucceeded)
	require.NotContains(t, b.get(plain+"/cancel").text, "later event")

	all := textOf(b.get("/operations/new?action=cancel&source=booking").text)
	for id, effect := range want {
		sentence := "The later event changed has happened. " + effect
		require.Contains(t, textOf(b.get("/aggregates/booking/"+id+"/cancel").text), sentence)
		require.Contains(t, all, sentence)
	}
	require.Contains(t, b.get("/api/plan?action=cancel&id=booking/undone").text,
		`"laterEvents":[{"eventType":"changed","effect":"its call to to-booking is undone","events":1,"aggregates":["booking/undone"]}]`)
}

func TestCancelPreview_TellsOfDeadLetters(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addSource("trip", guestFacts)
	page := b.consume("trip/7", 1, `{}`, saga.OutcomeSucceeded)
	other := b.consume("trip/8", 1, `{}`, saga.OutcomeSucceeded)
	b.addDeadLetter("trip", "7", "deliverd", `{}`)

	const sentence = "The later event deliverd has happened. It is an undelivered dead letter"
	require.Contains(t, textOf(b.get(page+"/cancel").text), sentence)
	require.Contains(t, textOf(b.get("/operations/new?action=cancel&source=trip").text), sentence)
	require.NotContains(t, b.get(other+"/cancel").text, "deliverd")
}
