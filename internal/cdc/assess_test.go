package cdc_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
)

// state holds the arguments of Assess.
type state struct {
	was    cdc.Record
	now    cdc.Observation
	reader cdc.Position
}

func healthyState(stream cdc.Stream) state {
	server := cdc.Server{SystemID: "7", Timeline: 1, Database: 5}
	version := cdc.PublicationVersion{OID: 20, Xmin: 700, Owner: 10, Membership: 21}
	return state{
		was: cdc.Record{Slot: stream.Slot, Server: server, Publication: version, Confirmed: 100, StreamedUntil: hour(1)},
		now: cdc.Observation{
			Stream:      stream,
			Server:      server,
			Slot:        cdc.Slot{Exists: true, Plugin: "pgoutput", SameDatabase: true, Status: "reserved", Confirmed: 200, Current: 400},
			Publication: cdc.Publication{PublicationVersion: version, Members: []uint32{21}, TableExists: true},
		},
		reader: cdc.Position{Server: server, LSN: 300},
	}
}

// relocate returns a change after which the server that was started at db:5432 in hour 0 is seen as given.
func relocate(address string, started time.Time) func(*state) {
	return func(s *state) {
		s.was.Location = cdc.Location{Address: "db:5432/shop", Started: hour(0)}
		s.now.Location = cdc.Location{Address: address, Started: started}
	}
}

func TestAssess(t *testing.T) {
	t.Parallel()
	moved := []cdc.Cause{cdc.Moved}
	slotLost := []cdc.Cause{cdc.SlotLost}
	unpublished := []cdc.Cause{cdc.Unpublished}
	tests := map[string]struct {
		change func(s *state)
		want   []cdc.Cause
	}{
		"nothing changed":           {func(*state) {}, nil},
		"no record and no position": {func(s *state) { *s = state{now: s.now} }, nil},
		"a crash rewound the slot":  {func(s *state) { s.now.Slot.Confirmed = 50 }, nil},
		"the slot is at risk":       {func(s *state) { s.now.Slot.Status = "unreserved" }, nil},
		"another reader is ahead": {func(s *state) {
			s.now.Slot.ActivePID = 1
			s.now.Slot.Confirmed = 350
		}, nil},
		"the publication has a new owner": {func(s *state) {
			s.now.Publication.Xmin++
			s.now.Publication.Owner++
		}, nil},
		"the table was renamed": {func(s *state) {
			s.now.Publication.TableExists = false
			s.now.Publication.Membership = 0
		}, nil},

		"failover": {func(s *state) {
			s.now.Server.Timeline++
			s.now.Slot.Synced = true
		}, moved},
		"failover to a server with a new slot": {func(s *state) { s.now.Server.Timeline++ }, []cdc.Cause{cdc.Moved, cdc.SlotLost}},
		"restored along with the record":       {func(s *state) { s.reader.Server.Timeline++ }, moved},
		"the WAL ends before the reader":       {func(s *state) { s.reader.LSN = 401 }, moved},
		"the WAL ends before the record":       {func(s *state) { s.was.Confirmed = 401 }, moved},
		"failover to a server without slot": {func(s *state) {
			s.now.Server.Timeline++
			s.now.Slot.Exists = false
		}, []cdc.Cause{cdc.Moved, cdc.SlotLost}},
		"restored from a dump": {func(s *state) {
			s.now.Server.Database++
			s.now.Publication.OID++
		}, []cdc.Cause{cdc.Moved, cdc.SlotLost}},

		"a restart at the same address":   {relocate("db:5432/shop", hour(2)), nil},
		"a new address without a restart": {relocate("pooler:6432/shop", hour(0)), nil},
		"a restart at a new address":      {relocate("clone:5432/shop", hour(2)), moved},

		"the slot was dropped":        {func(s *state) { s.now.Slot.Exists = false }, slotLost},
		"the slot lost its WAL":       {func(s *state) { s.now.Slot.Status = "lost" }, slotLost},
		"the slot was invalidated":    {func(s *state) { s.now.Slot.Reason = "idle_timeout" }, slotLost},
		"the slot is foreign":         {func(s *state) { s.now.Slot.SameDatabase = false }, slotLost},
		"the slot passed its reader":  {func(s *state) { s.now.Slot.Confirmed = 301 }, slotLost},
		"another slot was configured": {func(s *state) { s.was.Slot = "old" }, slotLost},

		"the publication was dropped":   {func(s *state) { s.now.Publication = cdc.Publication{TableExists: true} }, unpublished},
		"the publication was recreated": {func(s *state) { s.now.Publication.OID++ }, unpublished},
		"the publication was altered":   {func(s *state) { s.now.Publication.Xmin++ }, unpublished},
		"the publication withholds":     {func(s *state) { s.now.Publication.Defect.Reason = "it has a row filter" }, unpublished},
		"the table left":                {func(s *state) { s.now.Publication.Membership = 0 }, unpublished},
		"the table left and returned":   {func(s *state) { s.now.Publication.Membership++ }, unpublished},
		"the table was dropped": {func(s *state) {
			s.now.Publication.TableExists = false
			s.now.Publication.Membership = 0
			s.now.Publication.Members = nil
		}, unpublished},
	}
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.log}"))
	require.NoError(t, err)
	for name, test := range tests {
		for _, stream := range []cdc.Stream{cdc.OwnStream("ebb"), cdc.SourceStream(spec, "ebb")} {
			s := healthyState(stream)
			test.change(&s)
			var causes []cdc.Cause
			for _, gap := range cdc.Assess(s.was, s.now, s.reader) {
				causes = append(causes, gap.Cause)
				require.Equal(t, stream.Source(), gap.Source, name)
				require.Zero(t, gap.To, "%s: a gap that widens at each check could never be closed", name)
			}
			require.Equal(t, test.want, causes, "%s (%s)", name, stream.Table)
		}
	}
}
