package inspect

// createdEventSQL is the table and the condition for the event f whose time is that of an aggregate's creation: its first
// stored one. The aggregate is that of the saga or event with the given alias.
func createdEventSQL(alias string) string {
	return `ebb.events f WHERE f.id = (SELECT earliest.id FROM ebb.sagas earliest
		WHERE earliest.aggregate_type = ` + alias + `.aggregate_type AND earliest.aggregate_id = ` + alias + `.aggregate_id
		ORDER BY earliest.aggregate_version, earliest.id LIMIT 1)`
}

func (f Filter) hasPeriod() bool { return !f.Since.IsZero() || !f.Until.IsZero() }

// inPeriod returns the conditions that a time is at or after Since, and before Until.
func (f Filter) inPeriod(column string) string {
	return when(!f.Since.IsZero(), column+" >= @since") + when(!f.Until.IsZero(), column+" < @until")
}

// createdInPeriod returns the condition that the aggregate of the saga with the given alias was created in the period.
// It looks up each aggregate, so another condition must find the sagas.
func (f Filter) createdInPeriod(alias string) string {
	return when(f.hasPeriod(), "(SELECT true"+f.inPeriod("f.created_at")+" FROM "+createdEventSQL(alias)+")")
}

// periodConditions returns the conditions of the period on a saga o and its event e.
func (p Predicate) periodConditions() string {
	if p.ByEventTime {
		return p.inPeriod("e.created_at")
	}
	return p.createdInPeriod("o")
}
