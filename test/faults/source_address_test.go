package faults

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// These tests show that Ebb reads a source only from a successor of its database. The table has the promotions and
// restarts at the same address.

// A deployment has the wrong secret. Correcting it is enough, even after an operator has followed the advice.
func TestSourceAddress_CopyIsNotRead(t *testing.T) {
	t.Parallel()
	for name, startCopy := range map[string]func(*stream) *testkit.Cluster{
		"promoted backup": (*stream).startClone,
		"disk snapshot":   (*stream).startSnapshot,
	} {
		t.Run(name, func(t *testing.T) {
			o := startProduction(t, repairable, 0)
			copied := startCopy(o.source)
			o.hotel.db.Reset()
			copied.Exec(o.source.database, `INSERT INTO hotel.message_log (message_id, reference, name, body) VALUES (gen_random_uuid(),
				'test', '`+placedType+`', '{"reference": "test", "guest": "tester", "total": "1.00", "blocked": false}')`)
			production := o.ebb
			undo := o.deployWithSourceDSN(copied.DSN(o.source.database))
			o.hotel.takeBookings()

			o.requireCopyQuestion()
			undo()
			o.ebb = production
			o.harm = harmless
			o.check(o)
			require.NotContains(t, o.api.ledger(), "test")
		})
	}
}

func TestSourceAddress_OperatorConfirmsAMove(t *testing.T) {
	o := startProduction(t, repairable, 0)
	release := o.stopServices(reader, monitor)
	o.hotel.takeBookings()
	o.source.cluster.Crash()
	o.source.cluster.Start()
	o.hotel.db.Reset()
	o.deployWithSourceDSN(o.source.cluster.DSN(o.source.database))
	release()

	o.requireCopyQuestion()
	o.ebb.Run(0, "recover", "--source", "booking", "--accept-loss")
	o.check(o)
}

// The monitor stores the new address, so a later restart needs nothing either.
func TestSourceAddress_RunningServerNeedsNothing(t *testing.T) {
	o := startProduction(t, harmless, 0)
	o.deployWithSourceDSN(o.source.cluster.DSN(o.source.database))
	o.hotel.takeBookings()
	o.check(o)
	crashServer(o.installation, o.source)()
	o.check(o)
}

// deployWithSourceDSN replaces the relay and the monitor with processes that have another secret for the source. Later
// commands have it too. undo brings back the previous processes.
func (in *installation) deployWithSourceDSN(dsn string) (undo func()) {
	if *debeziumImage != "" {
		in.t.Skip("it needs the relay")
	}
	release := in.stopServices(reader, monitor)
	in.ebb = in.ebb.With("HOTEL_DSN=" + dsn)
	deployed := in.ebb.LaunchServices(reader, monitor)
	in.waitFor("the new processes did not start", func() string {
		for _, f := range in.readStatus().Findings {
			if f.Code == "service.missing" || f.Code == "service.starting" {
				return f.String()
			}
		}
		return ""
	})
	return func() {
		for _, process := range deployed {
			process.Stop()
		}
		release()
	}
}

// requireCopyQuestion checks that status suggests a dry run, and that a recovery asks whether the source is a copy.
func (in *installation) requireCopyQuestion() {
	in.t.Helper()
	found := in.awaitFinding("gap.moved", "may be a copy")
	require.Equal(in.t, "ebb recover --source booking --dry-run", found.Fix.Command())
	require.NotContains(in.t, in.readStatus().objections(), "recovery.running")
	preview := in.runAndRecord(found.Fix.Args...).Output()
	require.Contains(in.t, preview, "may be a copy")
	require.NotContains(in.t, preview, "--since")

	r := in.runAndRecord("recover", "--source", "booking")
	require.Equal(in.t, harness.ExitFailed, r.Code, r.Output())
	require.Regexp(in.t, `(?s)own\s+database\?.*secret.*--accept-loss`, r.Output())
}
