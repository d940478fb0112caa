package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// TestDelay_SurvivesCrashes kills the process while steps sleep, and on either side of the commit that claims one on waking.
func TestDelay_SurvivesCrashes(t *testing.T) {
	t.Parallel()
	api := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, `{}`) })
	file := destinationFile("kitchen", "Placed", "delay: $.cookAt\nrequest: { url: /tickets }\nundo: none\n")
	s := api.pipeline(t, map[string]string{"kitchen": strings.Replace(file, "timeout: 20s", "timeout: 5s", 1)})
	tomorrow := fmt.Sprintf(`{"cookAt": %q}`, time.Now().Add(24*time.Hour).Format(time.RFC3339))
	orders := []string{"before-commit", "after-commit"}
	ids := map[string]string{}
	for _, order := range orders {
		ids[order] = s.event(order, "Placed", tomorrow)
	}
	s.event("still-asleep", "Placed", tomorrow)
	s.awaitRows(3, "ebb.steps WHERE asleep")

	for _, order := range orders {
		failpoint := "sagastore.claim." + order + ".kitchen"
		s.kill()
		s.restart(failpoint + "=kill@1")
		// A short delay could end before the kill, so the test brings the end of a long one forward.
		_, err := s.ebb.DB().Exec(t.Context(),
			"UPDATE ebb.steps SET not_before = now(), next_attempt_at = now() WHERE saga_id = $1::uuid", ids[order])
		require.NoError(t, err)
		s.awaitKilled(failpoint)
		require.Empty(t, api.Calls(order, "kitchen"))
		s.restart()
		s.awaitSagaState(ids[order], "COMPLETED")
	}

	for _, order := range orders {
		require.Len(t, api.Calls(order, "kitchen"), 1, order)
	}
	require.Empty(t, api.Calls("still-asleep", "kitchen"))
}

// The step is in the database when Ebb starts, but the cancel has yet to pass through the WAL and Kafka.
func TestDelay_WaitsForCancelWrittenDuringOutage(t *testing.T) {
	t.Parallel()
	api := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, `{}`) })
	file := destinationFile("kitchen", "Placed", "delay: 1d\npivot: true\nrequest: { url: /tickets }\nundo: none\n")
	s := api.pipeline(t, map[string]string{"kitchen": file})
	canceled := s.event("canceled", "Placed", `{}`)
	wanted := s.event("wanted", "Placed", `{}`)
	s.awaitRows(2, "ebb.steps WHERE asleep")

	s.kill()
	s.versionedEvent("canceled", "OrderCanceled", 2, `{}`)
	_, err := s.ebb.DB().Exec(t.Context(), "UPDATE ebb.steps SET not_before = now(), next_attempt_at = now()")
	require.NoError(t, err)
	s.restart()

	s.awaitSagaState(wanted, "COMPLETED")
	require.Empty(t, api.Calls("canceled", "kitchen"))
	s.awaitSagaState(canceled, "COMPENSATED")
}
