package health

import (
	"context"
	"fmt"
	"strings"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Codes of the findings about events that a source has ignored.
const (
	EventsUnmentioned Code = "events.unmentioned"
	EventsUndelivered Code = "events.undelivered"
)

// maxListedNames is the number of names of ignored events in one message.
const maxListedNames = 10

// checkIgnored reports the ignored events that no file mentions, and those that the files now handle.
func checkIgnored(ctx context.Context, p *probe) error {
	counts, err := p.Store.IgnoredEvents(ctx)
	if err != nil {
		return err
	}
	name := p.sourceName()
	var unmentioned, undelivered []sagastore.Ignored
	for _, i := range counts {
		switch {
		case i.Source != name:
		case i.Replayable:
			undelivered = append(undelivered, i)
		default:
			unmentioned = append(unmentioned, i)
		}
	}
	if len(unmentioned) > 0 {
		p.report(Finding{
			Code: EventsUnmentioned, Severity: Warning, Since: unmentioned[0].First,
			Message: "events that no file mentions were ignored " + describeIgnored(unmentioned),
			Fix: Fix{Note: "if the service has renamed them, correct the source's file and that of every destination that needs them; " +
				"if they need no delivery, list their names under `ignore` in " + p.source.File + "; then run " + suggest.Apply().Code()},
		})
	}
	if len(undelivered) > 0 {
		p.report(Finding{
			Code: EventsUndelivered, Severity: Warning, Since: undelivered[0].First,
			Message: "events that were ignored have not been delivered since the files changed; they were written " + describeIgnored(undelivered),
			Fix:     suggest.ReplayIgnored(name).WithNote("or add --dismiss if they need no delivery"),
		})
	}
	return nil
}

// describeIgnored describes counts that are sorted by their first event, as in "between A and B: 5 with
// type BookingPlaced".
func describeIgnored(counts []sagastore.Ignored) string {
	last := counts[0].Last
	var listed []string
	for _, i := range counts {
		if i.Last.After(last) {
			last = i.Last
		}
		listed = append(listed, fmt.Sprintf("%d with %s", i.Events, i.Name()))
	}
	if more := len(listed) - maxListedNames; more > 0 {
		listed = append(listed[:maxListedNames], fmt.Sprintf("and %d more names, which %s lists",
			more, suggest.ReplayIgnored(counts[0].Source).DryRun().Code()))
	}
	return fmt.Sprintf("between %s and %s: %s", formatTime(counts[0].First), formatTime(last), strings.Join(listed, ", "))
}
