package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestRun_WarnsOfChangedConditionsWhileCallsWait(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	warningsAfter := func(path, when string) string {
		save(t, p.cfg.Destinations, "room", destination("room", "booking", path)+"\nwhen: "+when+"\n")
		results, err := apply.Run(t.Context(), p.cfg)
		require.NoError(t, err)
		require.NoError(t, apply.Failures(results))
		return strings.Join(results[len(results)-1].Warnings, "\n")
	}
	require.NotContains(t, warningsAfter("/rooms", "event.nights > 0"), "conditions")

	placed := &sagastore.Event{ID: saga.ID{15: 1}, Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: "1"}, Body: []byte("{}")}
	_, err := p.cfg.Store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.room", Destination: "room"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: "outbox.event.booking"}, Event: placed}},
	})
	require.NoError(t, err)
	require.NotContains(t, warningsAfter("/suites", "event.nights > 0"), "conditions")

	p.cfg.DryRun = true
	require.Contains(t, warningsAfter("/suites", "event.nights > 1"), "its conditions change while 1 call is waiting")
	p.cfg.DryRun = false
	require.Contains(t, warningsAfter("/suites", "event.nights > 1"), "`ebb destination conditions room 4`")
}
