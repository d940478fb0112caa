package mapping

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// DelayWarnings returns a warning if recent events of a source lack the time that a destination's delay reads.
func DelayWarnings(ctx context.Context, cfg Config, source *sources.Spec, destination *config.Spec) []string {
	if destination.Rules.Delay.Path == "" {
		return nil
	}
	r := newReader(cfg, source)
	read := r.readTopic
	if source.HasStream() && !source.Outbox.RowsDeleted() {
		read = r.readTable
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	rows, err := read(ctx)
	if err != nil {
		return []string{fmt.Sprintf("delay was not checked against %s: %v", source.Origin(), err)}
	}
	rows = filter(rows, func(r row) bool { return r.isSentTo(destination) })
	var problems []error
	for _, r := range rows {
		_, err := sagastore.DelayedTime(destination.Rules.Delay, r.body, time.Now())
		if err != nil {
			problems = append(problems, err)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	const format = "%d of %d recent events would need action: %v; correct the path, or have the service write the time"
	return []string{fmt.Sprintf(format, len(problems), len(rows), problems[0])}
}

// isSentTo reports whether the destination is known to make a call for the row.
func (r row) isSentTo(destination *config.Spec) bool {
	if r.body == nil || !slices.Contains(destination.EventTypes, r.EventType) {
		return false
	}
	input := render.Input{Event: r.body, EventID: r.EventID, EventType: r.EventType, AggregateID: r.Key}
	return !destination.Rules.Conditional || render.Do(destination, input).Outcome == 0
}
