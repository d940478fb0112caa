package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func isPivotEvent(r *saga.Rules) {
	r.Pivot = true
	r.PivotEvent = true
}

func (d Destination) renamedFrom(names ...string) Destination {
	d.FormerNames = names
	return d
}

// An order is placed and shipped under files without a pivot. The files change, and the order is canceled.
func TestCancel_MeetsPivotThatWasAddedLater(t *testing.T) {
	t.Parallel()
	authorize := dest("authorize")
	capture := dest("capture", "authorize").on("OrderShipped")
	renamed := dest("collect", "authorize").on("OrderShipped").renamedFrom("capture")
	for name, tc := range map[string]struct {
		files       []Destination
		isProtected bool
	}{
		"pivot: true":           {[]Destination{authorize, with(capture, isPivot)}, true},
		"pivot: event":          {[]Destination{authorize, with(capture, isPivotEvent)}, true},
		"with a rename":         {[]Destination{authorize, with(renamed, isPivot)}, true},
		"in a new file":         {[]Destination{authorize, capture, with(dest("invoice").on("OrderShipped"), isPivotEvent)}, true},
		"no pivot":              {[]Destination{authorize, capture}, false},
		"a call it never made":  {[]Destination{authorize, capture, with(dest("invoice").on("OrderShipped"), isPivot)}, false},
		"an event it never had": {[]Destination{authorize, capture, with(dest("invoice").on("OrderNoted"), isPivotEvent)}, false},
		"moved to such an event": {
			[]Destination{authorize, with(capture.on("OrderNoted"), isPivotEvent)}, false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachLoad(t, func(t *testing.T, b *testBundle) {
				b.applyVersions(authorize, capture)
				b.authorize(orderEvent(1, "OrderCreated"), "first")
				b.read("capture", orderEvent(2, "OrderShipped"))
				b.do("capture", succeeded)

				b.applyCopies(tc.files...)
				b.read("", orderEvent(3, "OrderCanceled"))
				if !tc.isProtected {
					require.Equal(t, "FAILING", b.saga(1).State)
					return
				}
				require.Equal(t, "COMPLETED", b.saga(1).State)
				require.Equal(t, "canceled, after the pivot", b.saga(1).Attention)

				require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
				require.Equal(t, []string{"FAILING", "FAILING"}, b.texts("SELECT state FROM ebb.sagas"))
			})
		})
	}
}

// applyCopies registers a new version of each destination, and removes all others.
func (b *testBundle) applyCopies(set ...Destination) {
	b.t.Helper()
	var copies []Destination
	for _, d := range set {
		d.Hash += "-later"
		copies = append(copies, d)
	}
	b.applyVersions(copies...)
}

func TestCancel_WaitsForCallThatHasBecomeAPivot(t *testing.T) {
	t.Parallel()
	reveal := dest("reveal", "charge")
	b := setup(t, dest("charge"), reveal)
	b.read("charge", orderEvent(1, "OrderCreated"))
	b.read("reveal", orderEvent(1, "OrderCreated"))
	b.do("charge", succeeded)
	inFlight := b.claim("reveal")[0]

	b.applyVersions(dest("charge"), with(reveal, isPivot))
	b.read("", orderEvent(2, "OrderCanceled"))
	require.Equal(t, "RUNNING", b.saga(1).State)
	require.NoError(t, b.finish(inFlight, succeeded))
	require.Equal(t, "canceled, after the pivot", b.saga(1).Attention)
}

// addressBook returns a destination that receives an order and its edits.
func addressBook(name string) Destination { return dest(name).on("OrderCreated", "OrderChanged") }

// Two edits are queued under the old name, and a third arrives under the new one.
func TestClaim_KeepsOrderOfEventsAcrossRename(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.applyVersions(addressBook("crm"))
		b.read("crm", orderEvent(1, "OrderCreated"), orderEvent(2, "OrderChanged"), orderEvent(3, "OrderChanged"))
		b.applyVersions(addressBook("contacts").renamedFrom("crm"))
		b.read("contacts", orderEvent(4, "OrderChanged"))

		for n := 1; n <= 3; n++ {
			require.Empty(t, b.claim("contacts"))
			require.Equal(t, eventID(n), b.do("crm", succeeded).Saga)
		}
		require.Equal(t, eventID(4), b.do("contacts", succeeded).Saga)
	})
}

func TestIngest_ParksEventThatWasOvertakenUnderFormerName(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.applyVersions(addressBook("crm"))
		for _, e := range []*Event{orderEvent(1, "OrderCreated"), orderEvent(3, "OrderChanged")} {
			b.read("crm", e)
			b.do("crm", succeeded)
		}
		b.applyVersions(addressBook("contacts").renamedFrom("crm"))
		b.read("contacts", orderEvent(2, "OrderChanged"))
		require.Equal(t, saga.ReasonSuperseded, b.saga(2).Steps[0].Code)
	})
}

// A new destination takes the name that another has given up. The two have nothing in common.
func TestClaim_DoesNotWaitForNewDestinationWithFormerName(t *testing.T) {
	t.Parallel()
	contacts := dest("contacts").on("OrderChanged").renamedFrom("crm")
	b := setup(t, dest("stock"), dest("crm").on("OrderChanged"))
	b.applyVersions(dest("stock"), contacts)
	b.applyVersions(dest("stock"), contacts, dest("crm"))
	b.read("crm", orderEvent(1, "OrderCreated"))
	b.read("contacts", orderEvent(2, "OrderChanged"))
	require.Len(t, b.claim("contacts"), 1)
}
