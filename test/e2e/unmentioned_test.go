package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// subscribe adds a destination for one of the shop's event types.
func (s shop) subscribe(eventType string) {
	s.t.Helper()
	s.deploy("late", fmt.Sprintf("destination: late\naggregate: shop\non: [%s]\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"on_rejected: compensate\nrequest: { url: \"/{{ event.name }}\" }\n%s\n", eventType, s.api.url, okResult))
}

func TestStatus_FailsUntilRenamedEventsAreRetried(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	for _, name := range []string{"first", "second", "third"} {
		s.sql(`INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('shop', 'b', 'Renamed', jsonb_build_object('name', $1::text))`, name)
	}
	status := s.awaitStatus(harness.ExitFailed, "3 with type Renamed")
	require.NotContains(t, status, "Nothing needs action")
	require.Contains(t, status, "Events not delivered")
	require.Contains(t, status, "ebb dlq retry --topic outbox.event.shop --cause unmentioned")
	retry := []string{"dlq", "retry", "--topic", "outbox.event.shop", "--cause", "unmentioned", "--reason", "renamed", "--yes", "--wait"}
	s.exits(harness.ExitFailed, retry...)

	s.subscribe("Renamed")
	s.awaitStatus(harness.ExitFailed, `but\s+not\s+for\s+psp`)
	s.requireCalls("live") // the new destination receives no earlier event by itself
	s.exits(0, retry...)
	require.Equal(t, []string{"live", "first", "second", "third"}, s.awaitCharges(4))
	s.awaitStatus(0, "")
}
