package provision

import (
	"context"
	"strings"

	"github.com/ebbline/ebb/internal/ops/mapping"
)

// checkOwnership rejects a file that delivers ignored rows, or ignores delivered ones. Ebb says nothing about an ignored
// row, so either mistake would go unnoticed.
//
// For example, two installations split an outbox. If one rolls back to its file from before the split, the other's orders are
// charged twice. If it gets the other's file, its own orders are not charged at all.
func (j *job) checkOwnership(ctx context.Context) error {
	if !j.active() {
		return nil
	}
	if j.deliversIgnoredRows() {
		return reject("the source would deliver rows that it now ignores, so they could be charged twice if another installation " +
			"delivers them. Restore fields.aggregate and aggregate_value. If nothing else delivers those rows, first apply the previous " +
			"file without ignore")
	}
	abandoned, err := j.abandonedValues(ctx)
	if err != nil {
		return err
	}
	if len(abandoned) > 0 {
		return reject("the source would ignore rows that it now delivers, including cancels. Check that the file is meant for this "+
			"installation. If it is, remove %s from ignore, apply the file, and then restore ignore", strings.Join(abandoned, ", "))
	}
	return nil
}

func (j *job) deliversIgnoredRows() bool {
	previous := j.previous
	if previous.Fields.Aggregate.IsZero() || len(previous.Ignore) == 0 {
		return false
	}
	if j.spec.Fields.Aggregate.IsZero() {
		return true
	}
	return !previous.Owns(j.spec.AggregateValue) && previous.Ignores(j.spec.AggregateValue)
}

// abandonedValues returns the values of fields.aggregate that the active version delivers and the file ignores.
func (j *job) abandonedValues(ctx context.Context) ([]string, error) {
	if j.spec.Fields.Aggregate.IsZero() || len(j.spec.Ignore) == 0 {
		return nil, nil
	}
	if j.previous.Fields.Aggregate.IsZero() { // it owns every value, so only the rows show which ones exist
		return mapping.IgnoredAggregates(ctx, mapping.Config{Env: j.Env, Decoder: j.Decoder}, j.spec)
	}
	value := j.previous.AggregateValue
	if j.spec.Owns(value) || !j.spec.Ignores(value) {
		return nil, nil
	}
	return []string{value}, nil
}
