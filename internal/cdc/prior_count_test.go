package cdc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func TestPriorCounter_OmitsOnlyRowsThatAFileAssignsElsewhere(t *testing.T) {
	t.Parallel()
	parse := func(keys string) *sources.Spec {
		spec, err := sources.Parse("source.yaml", []byte("{fields: {aggregate: entity}, "+keys+"}"))
		require.NoError(t, err)
		return spec
	}
	spec := parse("aggregate: booking, outbox: {table: public.outbox}, ignore: [invoice]")
	registered := []*sources.Version{
		{Spec: parse("aggregate: guest, outbox: {table: public.outbox}")},
		{Spec: parse("aggregate: room, outbox: {table: public.rooms}")},
	}
	for aggregate, want := range map[string]int64{"Booking": 1, "": 1, "com.example.Booking": 1, "room": 1, "Invoice": 0, "Guest": 0} {
		counter := priorCounter{spec: spec, registered: registered}
		counter.add(aggregate)
		require.Equal(t, want, counter.rows, aggregate)
	}
}
