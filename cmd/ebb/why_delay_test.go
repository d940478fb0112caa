package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestSendNow_EndsADelay(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	request := sagastore.Prepared{Content: emptyRequest}
	run := func(args ...string) string {
		t.Helper()
		status, stdout, stderr := ebb(t, append(args, "--dsn", c.dsn, "--registry", c.kafka.Registry())...)
		require.Equal(t, exitOK, status, stderr)
		return stdout
	}
	const century = 36525 * 24 * time.Hour // the fixture's events are from 1970
	c.apply("remind", "Booked", "", saga.Rules{Delay: saga.Delay{Duration: century}})
	c.apply("cook", "Planned", "", saga.Rules{Delay: saga.Delay{Path: "$.cookAt"}})
	c.ingest("remind", "Booked", "1", 1)
	c.ingest("cook", "Planned", "2", 1)
	require.Empty(t, c.claim("remind", saga.Do, request))
	require.Empty(t, c.claim("cook", saga.Do, request))
	c.requireWhy("order/1", "^order 1: Scheduled. Ebb calls remind at 2070-01-01 00:00:00 UTC", "")
	c.requireWhy("order/2", "^order 2: Call blocked. The event has no valid time",
		"ebb saga retry order/2 --destination cook --code invalid_delay --reason TEXT")

	_, shown, _ := ebb(t, "destination", "show", "remind", "--dsn", c.dsn)
	require.Contains(t, shown, "calls are scheduled until 2070-01-01")

	for order, name := range map[string]string{"order/1": "remind", "order/2": "cook"} {
		require.Regexp(t, name+` +call +1`, run("saga", "send-now", "--destination", name, "--dry-run"))
		run("saga", "send-now", order, name, "--reason", "the guest is early", "--yes")
		require.Len(t, c.claim(name, saga.Do, request), 1)
	}
}

func TestPipelineLines_CountSleepingSagasSeparately(t *testing.T) {
	t.Parallel()
	for sleeping, want := range map[int64]string{
		0:    "Unfinished events: 2",
		3:    "Unfinished events: 2, plus 3 waiting for a delay",
		1001: "Unfinished events: 2, plus 1,000+ waiting for a delay",
	} {
		var status health.Status
		status.Sagas = inspect.SagaStats{Since: time.Now(), Open: 2, Sleeping: sleeping}
		require.Contains(t, pipelineLines(status), want)
	}
}

func TestShutdownLine_MentionsSleepingSagas(t *testing.T) {
	t.Parallel()
	const resume = "; they will resume on the next start"
	require.Equal(t, "stopped: 2 sagas open, 0 need action"+resume, shutdownLine(2, 0, 0))
	require.Equal(t, "stopped: 0 sagas open, 0 need action, and others wait for a delay"+resume, shutdownLine(0, 0, 1))
}
