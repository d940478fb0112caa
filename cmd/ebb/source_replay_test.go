package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
)

func TestSourceReplay_NamesDestinationsThatLackARenamedType(t *testing.T) {
	t.Parallel()
	version := func(name, source string, types ...string) *sagastore.Version {
		return &sagastore.Version{Destination: sagastore.Destination{Name: name, Aggregate: source, EventTypes: types}}
	}
	versions := []*sagastore.Version{
		version("charge", "booking", "placed"), version("charge", "booking", "Booked"),
		version("ledger", "invoice", "issued"), version("voucher", "booking", "placed"),
	}
	counts := []sagastore.Ignored{
		{Source: "booking", EventName: sagastore.EventName{Type: "Booked"}, Replayable: true},
		{Source: "booking", EventName: sagastore.EventName{Type: "Canceled"}, Replayable: true},
	}
	var out strings.Builder
	(&sourceReplayCmd{Name: "booking"}).preview(counts, versions).print(&out)
	require.Contains(t, out.String(), "Booked is not sent to voucher;")
	require.NotContains(t, out.String(), "Canceled is not sent")
}
