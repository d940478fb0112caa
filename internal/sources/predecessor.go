package sources

import "time"

// Predecessor is another source that has read the rows of a source, as before a change of the aggregate's name.
type Predecessor struct {
	Aggregate string
	// Until is when it stopped reading them, or zero if it still does.
	Until time.Time
}

// MayHaveRead reports whether p may have read a row that was written at or after a time, which is zero if it is unknown.
func (p Predecessor) MayHaveRead(earliest time.Time) bool {
	return p.Until.IsZero() || !earliest.After(p.Until)
}

// Predecessors returns the other sources that have read the rows of spec, sorted by name.
func (s Set) Predecessors(spec *Spec) []Predecessor {
	var found []Predecessor
	for _, other := range s.Latest() {
		if other.Aggregate == spec.Aggregate {
			continue
		}
		if until, hasRead := s.readUntil(other.Aggregate, spec); hasRead {
			found = append(found, Predecessor{Aggregate: other.Aggregate, Until: until})
		}
	}
	return found
}

// readUntil returns when a source last stopped reading the rows of spec. The time is zero if it still does.
func (s Set) readUntil(aggregate string, spec *Spec) (until time.Time, hasRead bool) {
	for _, v := range s {
		switch {
		case v.Aggregate != aggregate:
		case !v.Removed && v.readsRowsOf(spec):
			hasRead = true
			until = time.Time{}
		case hasRead && until.IsZero():
			until = v.AppliedAt
		}
	}
	return until, hasRead
}

// readsRowsOf reports whether two sources have the same table, and do not divide its rows between them.
func (s *Spec) readsRowsOf(other *Spec) bool {
	if !s.HasStream() || !s.SharesOrigin(other) {
		return false
	}
	return s.Fields.Aggregate.IsZero() || other.Fields.Aggregate.IsZero() || s.Owns(other.AggregateValue)
}
