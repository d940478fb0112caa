package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// The shop's API has no idempotency, so only its ledger can tell which of the unknown rows were sent.
func TestRecover_StartsUnknownRowsInDoubtIfKafkaIsLostToo(t *testing.T) {
	t.Parallel()
	s, _ := startShopWith(t, shopOptions{columns: randomID + ", created_at timestamptz DEFAULT clock_timestamp()", remote: true})
	s.requireCalls("known")
	restore := s.own.keepSnapshot()
	s.awaitReady()
	s.charge("b", "sent")
	s.awaitCharges(2)
	require.Zero(t, s.ebb.Stop())
	s.charge("c", "unsent")
	s.loseKafka()
	restore()
	s.recoverOrders()

	out := s.exits(harness.ExitFailed, "recover")
	require.Equal(t, 2, strings.Count(out, "IN DOUBT"), out)
	require.Contains(t, out, "shop/b  Due")
	accept := regexp.MustCompile("`ebb (recover --accept-loss.*?)`").FindStringSubmatch(out)
	s.exits(0, append(strings.Fields(accept[1]), "--in-flight", "1ms")...)
	s.ebb.Restart()
	s.awaitRows(2, "ebb.steps WHERE destination = 'psp' AND state = 'PARKED' AND doubt <> ''")
	s.awaitRows(1, "ebb.sagas WHERE state = 'COMPLETED'")

	ledger := filepath.Join(t.TempDir(), "ledger.txt")
	require.NoError(t, os.WriteFile(ledger, []byte("a\nb\n"), 0o600))
	resolve := []string{"saga", "resolve", "--destination", "psp", "--reason", "reconciled", "--yes", "--wait"}
	s.exits(0, append(resolve, "--ids", ledger, "--happened")...)
	s.exits(0, append(resolve, "--except-ids", ledger, "--not-happened")...)
	s.requireCalls("known", "sent", "unsent", "last")
}
