package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// missedOrders returns the orders that each destination has missed.
func (s *shop) missedOrders() map[string][]string {
	s.t.Helper()
	all, err := s.Store.Inbox.MissedEvents(s.t.Context(), 10)
	require.NoError(s.t, err)
	orders := map[string][]string{}
	for _, missed := range all {
		orders[missed.Destination] = append(orders[missed.Destination], missed.Aggregates...)
	}
	return orders
}

// newShopWithoutCharge returns a shop whose orders cause no call, and a valid file for the destination charge.
func newShopWithoutCharge(t *testing.T) (s *shop, charge string) {
	t.Helper()
	files := chargeOn(t, "order.placed")
	charge = files[chargePath]
	delete(files, chargePath)
	return newShop(t, files), charge
}

func TestRefusedDestination_ReportsTheOrdersThatRanWithoutIt(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	s.place("earlier", "")
	require.Error(t, s.deploy(flowtest.Files{chargePath: "destination: ["}))
	s.place("first", "")
	require.Error(t, s.deploy(flowtest.Files{chargePath: charge + "after: nobody\n"}))
	s.place("second", "")
	require.NoError(t, s.deploy(flowtest.Files{chargePath: charge}))
	s.place("later", "charge")
	require.Equal(t, map[string][]string{"charge": {"first", "second"}}, s.missedOrders())

	by := sagastore.Action{Who: "operator", Reason: "charged manually"}
	require.NoError(t, sagastore.AcceptLoss(t.Context(), s.cfg.Pool, "destination", "charge", by))
	require.Empty(t, s.missedOrders())
}

func TestWaitingDestination_ReportsTheOrdersThatRanWithoutIt(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	s.place("earlier", "")
	require.Error(t, s.deploy(flowtest.Files{chargePath: charge, "consumers/mail.yaml": "destination: ["}))
	s.place("unpaid", "")
	require.NoError(t, s.deploy(flowtest.Files{chargePath: charge}))
	require.Equal(t, map[string][]string{"charge": {"unpaid"}}, s.missedOrders())
}

func TestWaitingChange_ReportsTheEventsOfTheTypeThatItAdds(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.placed"))
	wider := chargeOn(t, "[order.placed, order.shipped]")
	require.Error(t, s.deploy(flowtest.Files{chargePath: wider[chargePath], "consumers/mail.yaml": "destination: ["}))
	s.place("placed", "charge")
	s.place("shipped", "charge")
	s.ship("shipped", "")
	require.NoError(t, s.deploy(wider))
	require.Equal(t, map[string][]string{"charge": {"shipped"}}, s.missedOrders())
}

func TestRefusedDestination_IsRecognizedByItsFile(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	const path = "consumers/payments.yaml"
	require.ErrorContains(t, s.deploy(flowtest.Files{path: "destination: ["}), "destination payments")
	s.place("unpaid", "")
	require.ErrorContains(t, s.deploy(flowtest.Files{path: charge + "after: nobody\n"}), "destination charge")
	require.NoError(t, s.deploy(flowtest.Files{path: charge}))
	require.Equal(t, map[string][]string{"charge": {"unpaid"}}, s.missedOrders())
}

func TestRefusedDestination_IsRecognizedByItsNameDespiteASyntaxError(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	require.Error(t, s.deploy(flowtest.Files{"consumers/draft.yaml": charge + "after: [audit\n"}))
	s.place("unpaid", "")
	require.NoError(t, s.deploy(flowtest.Files{chargePath: charge}))
	require.Equal(t, map[string][]string{"charge": {"unpaid"}}, s.missedOrders())
}

func TestRefusedDestination_MissesNothingOnceItsFileIsWithdrawn(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	require.Error(t, s.deploy(flowtest.Files{chargePath: "destination: ["}))
	require.NoError(t, s.register(s.files))
	s.place("free", "")
	require.NoError(t, s.deploy(flowtest.Files{chargePath: charge}))
	require.Empty(t, s.missedOrders())
}

func TestRefusedDestination_DoesNotMissWhatItsPredecessorCharged(t *testing.T) {
	t.Parallel()
	s := newShop(t, chargeOn(t, "order.placed"))
	swapped := chargeOn(t, "order.placed")
	delete(swapped, chargePath)
	swapped[prepayPath] = exampleFile(t, prepayPath) + "distinct_from: charge\n"
	require.Error(t, s.register(swapped))
	s.place("paid", "charge")
	s.cfg.Prune = true
	require.NoError(t, s.register(swapped))
	require.Empty(t, s.missedOrders())
}

func TestRefusedDestination_DoesNotMissWhatWasChargedBeforeAMove(t *testing.T) {
	t.Parallel()
	renamed := chargeOn(t, "order.placed")
	delete(renamed, chargePath)
	renamed[prepayPath] = exampleFile(t, prepayPath, "order.placed", "order.shipped") + "renamed_from: charge\non_rejected: compensate\n"
	replaced := chargeOn(t, "order.shipped")
	replaced["consumers/authorize.yaml"] = "{ destination: authorize, on: order.placed, handler: go }"

	for name, tt := range map[string]struct {
		files     flowtest.Files
		refusal   string
		isShipped bool
	}{
		"it moves under a new name":        {renamed, "from order.placed to order.shipped", true},
		"it takes the place of what moves": {replaced, "the new destination authorize", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, chargeOn(t, "order.placed"))
			s.place("earlier", "charge")
			require.ErrorContains(t, s.register(tt.files), tt.refusal)
			s.place("paid", "charge")
			if tt.isShipped {
				s.ship("paid", "")
			}
			s.cfg.Prune = true
			require.NoError(t, s.register(tt.files))
			require.Empty(t, s.missedOrders())
		})
	}
}

func TestRefusedDestination_IsReportedDespiteUnrelatedRemovals(t *testing.T) {
	t.Parallel()
	s, charge := newShopWithoutCharge(t)
	const survey = "{ destination: survey, on: order.shipped, on_rejected: ignore, handler: go }"
	require.NoError(t, s.deploy(flowtest.Files{"consumers/survey.yaml": survey}))
	require.Error(t, s.deploy(flowtest.Files{chargePath: "destination: ["}))
	s.place("unpaid", "")

	renamed := strings.Replace(auditFile("[order.placed, order.shipped]"), "audit,", "log, renamed_from: audit,", 1)
	s.cfg.Prune = true
	require.NoError(t, s.register(flowtest.Files{chargePath: charge, "consumers/log.yaml": renamed}))
	require.Equal(t, map[string][]string{"charge": {"unpaid"}}, s.missedOrders())
}

// missedEvents returns the only group of missed events.
func (s *shop) missedEvents() sagastore.Missed {
	s.t.Helper()
	all, err := s.Store.Inbox.MissedEvents(s.t.Context(), 10)
	require.NoError(s.t, err)
	require.Len(s.t, all, 1)
	return all[0]
}

func TestMissedEvents_OmitAnOrderThatTheFormerProviderDeclined(t *testing.T) {
	t.Parallel()
	const oldPath = "consumers/old.yaml"
	const newPath = "consumers/new.yaml"
	s := newShop(t, flowtest.Files{oldPath: provider(t, "old", "true")})
	switchedOff := provider(t, "old", "has(event.legacy)")
	require.Error(t, s.deploy(flowtest.Files{oldPath: switchedOff, newPath: "destination: ["}))
	s.place("paid", "old")
	s.Play("declined", wording.Undone,
		"{ event: order.placed, payload: { total: 50 }, calls: [{ destination: old, response: { status: 402 }, result: rejected }] }")
	require.NoError(t, s.deploy(flowtest.Files{oldPath: switchedOff, newPath: provider(t, "new", "true")}))

	require.Equal(t, []string{"paid"}, s.missedEvents().Aggregates)
}
