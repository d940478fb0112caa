package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// maxListedNames is the number of names of unmentioned events in one finding.
const maxListedNames = 10

// unmentionedEvents reports the sources that have dead letters because no file mentioned their events.
func unmentionedEvents(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	counts, err := cfg.Store.DeadLetters.CountUnmentioned(ctx)
	if err != nil {
		return nil, err
	}
	if len(counts) == 0 {
		return nil, nil
	}
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return nil, err
	}
	bySource := map[string][]sagastore.Unmentioned{}
	for _, c := range counts {
		bySource[c.Source] = append(bySource[c.Source], c)
	}
	var findings []Finding
	for _, name := range slices.Sorted(maps.Keys(bySource)) {
		findings = append(findings, unmentionedFinding(cfg, set.Get(name), bySource[name]))
	}
	return findings, nil
}

// unmentionedFinding describes a source's counts, which are earliest first.
func unmentionedFinding(cfg StatusConfig, source *sources.Version, counts []sagastore.Unmentioned) Finding {
	var events int64
	var names []string
	for _, c := range counts {
		events += c.Events
		name := fmt.Sprintf("%d with %s", c.Events, c.Describe(source.Spec))
		if cfg.Store.Definitions.Handles(c.Source, c.EventName) {
			name += " (" + describeHandling(cfg.Store.Definitions, source, c.Type) + ")"
		}
		names = append(names, name)
	}
	if more := len(names) - maxListedNames; more > 0 {
		names = append(names[:maxListedNames], "and "+wording.Quantity(more, "more name"))
	}
	diagnosis := "no file delivered or ignored them: " + strings.Join(names, ", ")
	if events >= sagastore.MaxUnmentioned {
		diagnosis += "; Ebb stores no more until these are resolved, so later ones wait in Kafka"
	}

	f := Finding{Code: DeadLettersOpen, Subject: "source " + source.Aggregate, Since: counts[0].Since}
	f.Headline = explain.UnmentionedHeadline(source.Aggregate, events)
	f.Impact = &Impact{Reason: diagnosis, Diagnosis: diagnosis}
	f.Message = f.Headline.Detail + ", because " + diagnosis
	f.Fix = unmentionedAdvice(cfg, source, counts)
	return f
}

// unmentionedAdvice returns what to do about a source's counts. Once a type has a destination, a retry sends its events.
// If they are renamed creates that created_by lacks, nothing would then stop a second one from charging again.
func unmentionedAdvice(cfg StatusConfig, source *sources.Version, counts []sagastore.Unmentioned) suggest.Fix {
	topic := source.Topic(cfg.Namespace)
	var changes []string
	for _, c := range counts {
		isChange := cfg.Store.Definitions.Handles(c.Source, c.EventName) && sagastore.EventKindOf(source.Spec, c.Type) == saga.Change
		if isChange && !slices.Contains(changes, c.Type) {
			changes = append(changes, c.Type)
		}
	}
	if len(changes) == 0 || len(source.CreatedBy) == 0 {
		return explain.DeadLettersAdvice(sagastore.DeadLetterUnmentioned, topic)
	}
	rename := suggest.Answer{If: "one was", Note: "before any retry, add the new name there, and " + suggest.ApplyUnlessWatched()}
	retry := suggest.RetryDeadLetters(topic).WithCause(string(sagastore.DeadLetterUnmentioned)).If("none was, and the events are changes").
		WithNote("it skips an event that is too late; check whether its order lacks anything, settle that, and dismiss the event")
	return suggest.Fix{
		Note: "check `created_by`, `canceled_by` and `unique_by` in " + source.File + ", by which Ebb takes " + wording.List(changes) +
			" for a change",
		Choice: suggest.Ask("Was a create or a cancel renamed?", rename, retry),
	}
}

// describeHandling says what the latest files do with an event type. It also says what they do not, because a rename
// that is corrected in only some files would otherwise go unnoticed.
func describeHandling(definitions *sagastore.Definitions, source *sources.Version, eventType string) string {
	subscribers, others := definitions.Subscribers(source.Aggregate, eventType)
	if slices.Contains(source.CanceledBy, eventType) {
		return "now a cancel"
	}
	text := "now for " + wording.List(subscribers)
	if len(others) > 0 {
		text += ", but not for " + wording.List(others)
	}
	if len(source.CreatedBy) > 0 && !slices.Contains(source.CreatedBy, eventType) {
		text += "; not under created_by in " + source.File
	}
	return text
}
