package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// awaitRemovedHandler waits until the only finding is that a number of tickets wait for a handler.
func (o *ticketOffice) awaitRemovedHandler(tickets int64) (finding inspect.Finding) {
	o.ebb.AwaitCLI(func(out string, _ int) bool {
		var status health.Status
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&status); err != nil {
			return false
		}
		errs := slices.DeleteFunc(status.Findings, func(f inspect.Finding) bool { return f.Severity != inspect.Error })
		if len(errs) != 1 || errs[0].Code != inspect.SagaUnattended {
			return false
		}
		finding = errs[0]
		return finding.Impact.Aggregates == tickets
	}, "status", "--json")
	return finding
}

// awaitCount waits until a query on Ebb's database returns the given number.
func (o *ticketOffice) awaitCount(t *testing.T, want int, query string) {
	t.Helper()
	conn := o.cluster.Connect("ebb")
	testkit.Eventually(t, func() (bool, string) {
		var got int
		err := conn.QueryRow(t.Context(), query).Scan(&got)
		return got == want, fmt.Sprint(query, ": ", got, err)
	})
}

// The handler never starts. Only it subscribes to the event "moved", so no other consumer stores that one.
func TestHandler_RemovedWithCallsWaiting(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startTicketOffice(t)
	sourceFile := filepath.Join(o.dir, "sources/ticket.yaml")
	source := strings.Replace(string(ticketProject["sources/ticket.yaml"].Data), "returned: id", "returned: id, moved: id", 1)
	require.NoError(t, os.WriteFile(sourceFile, []byte(source), 0o600))
	handlerFile := filepath.Join(o.dir, "consumers/seats.yaml")
	const widened = "destination: seats\non: [sold, moved]\non_rejected: park\nhandler: go\n"
	require.NoError(t, os.WriteFile(handlerFile, []byte(widened), 0o600))
	o.ebb.Run(0, "apply")

	const tickets = 40
	o.cluster.Exec("tickets", `INSERT INTO outbox (ticket, type, payload)
		SELECT n, 'sold', jsonb_build_object('id', n::text) FROM generate_series(1, `+strconv.Itoa(tickets)+`) AS n`)
	o.cluster.Exec("tickets", `INSERT INTO outbox (ticket, type, payload) VALUES ('1', 'moved', '{"id": "1"}')`)
	o.awaitCount(t, tickets+1, "SELECT coalesce(max(next_offset), 0) FROM ebb.offsets WHERE consumer_group = 'ebb.queue'")
	o.awaitCount(t, tickets, "SELECT count(*) FROM ebb.steps WHERE state = 'SUCCEEDED'")
	o.awaitCount(t, tickets, "SELECT count(*) FROM ebb.sagas")

	require.NoError(t, os.Remove(handlerFile))
	o.ebb.Run(0, "apply", "--prune")
	o.awaitCount(t, tickets+1, "SELECT coalesce(max(next_offset), 0) FROM ebb.offsets WHERE consumer_group = 'ebb.seats'")
	answers := o.awaitRemovedHandler(tickets).Fix.Choice.Answers
	require.Len(t, answers, 3)
	follow := func(args []string) {
		args = slices.Clone(args)
		args[slices.Index(args, "--reason")+1] = "the handler is abandoned"
		o.ebb.Run(0, append(args, "--yes", "--wait")...)
	}
	deployment := o.ebb.With("QUEUE_URL=https://queue.example.com", "QUEUE_KEY=s3cret")
	deployment.Run(harness.ExitFailed, "check", "--deployment=destinations")

	// The second event of ticket 1 gets its turn only after the first.
	skip := answers[1].Args
	follow(skip)
	o.awaitRemovedHandler(1)
	follow(skip)
	o.awaitCount(t, tickets+1, "SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED' AND lacks_call")

	follow(answers[2].Args)
	o.awaitCount(t, tickets+1, "SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED' AND NOT lacks_call")
	o.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
	deployment.Run(0, "check", "--deployment=destinations")
	for ticket := 1; ticket <= tickets; ticket++ {
		require.Equal(t, []string{"add"}, o.ledger.Effects(strconv.Itoa(ticket)))
	}
}

// Ebb's consumers store the events first, and the handler still makes the calls.
func TestHandler_StartsAfterItsRemoval(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startTicketOffice(t)
	o.writeAndAwait(t, "sold", "add")
	require.NoError(t, os.Remove(filepath.Join(o.dir, "consumers/seats.yaml")))
	o.ebb.Run(0, "apply", "--prune")
	o.awaitCount(t, 1, "SELECT count(*) FROM ebb.steps WHERE destination = 'seats' AND state = 'READY'")

	o.startHandler(t)
	o.awaitCount(t, 1, "SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED'")
	o.writeAndAwait(t, "returned", "add reserve release remove")
}
