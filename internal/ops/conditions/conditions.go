// Package conditions shows what a deployment has changed about the conditions of its destinations, so that an operator can
// choose which of them decide the calls that were waiting. A deployment is the versions that were registered together.
//
// Package saga has the rule that parks those calls, and sagastore.Operator.ChooseConditions stores the choice. Package bulk
// saves a [Forecast] as a plan.
package conditions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// ErrUnchanged is returned for a deployment that has nothing to choose.
var ErrUnchanged = errors.New("no condition has changed")

// Deployment is a deployment that has changed conditions.
type Deployment struct {
	// Destination and Version are those by which it was selected.
	Destination string    `json:"destination"`
	Version     int       `json:"version"`
	AppliedAt   time.Time `json:"appliedAt"`
	// Changes is sorted by destination. It omits the notices, and the files that kept their conditions.
	Changes []Change `json:"changes"`
	// Choice is nil until an operator has chosen.
	Choice *sagastore.ConditionChoice `json:"choice,omitempty"`
}

// Change is what a deployment did to the conditions of one destination.
type Change struct {
	Destination string `json:"destination"`
	Version     int    `json:"version"`
	// Old and New have a line for each route. Old is empty if the destination was added, and New if it was removed.
	Old []string `json:"old,omitempty"`
	New []string `json:"new,omitempty"`
	sagastore.WaitingCalls
}

// Remark says how a choice treats the destination. For one whose conditions have changed, it counts the waiting calls.
func (c Change) Remark() string {
	switch {
	case len(c.Old) == 0:
		return "Added. Earlier events have no call here under either choice, unless you replay them."
	case len(c.New) == 0:
		return "Removed. Its waiting calls are still made under either choice."
	}
	return wording.Quantity(c.Unsent, "earlier call") + " waiting."
}

// Consequence describes a choice.
func Consequence(choice saga.ConditionChoice) string {
	if choice == saga.OldConditions {
		return "The calls that were waiting are made or skipped as if the conditions had not changed."
	}
	return "The calls that were waiting are made or skipped like those of new events. Calls that have ended stay as they are, " +
		"so an order can get the same work from two destinations, or from none."
}

// Question returns the question that decides between the choices.
func (d Deployment) Question() suggest.Choice { return suggest.AskConditions(d.Destination, d.Version) }

// Describe returns the deployment of a destination's version. Version zero selects the latest one that changed the
// destination's conditions.
//
// Errors: sagastore.ErrUnknownVersion, ErrUnchanged.
func Describe(ctx context.Context, store *sagastore.Store, name string, version int) (Deployment, error) {
	all, err := store.Definitions.Versions(ctx)
	if err != nil {
		return Deployment{}, err
	}
	if version == 0 {
		changed := ChangedVersions(all, name)
		if len(changed) == 0 {
			return Deployment{}, fmt.Errorf("%w in any version of %s", ErrUnchanged, name)
		}
		version = slices.Max(changed)
	}
	selected, err := store.Definitions.VersionOf(ctx, name, version)
	if err != nil {
		return Deployment{}, err
	}
	d := Deployment{Destination: name, Version: version, AppliedAt: selected.AppliedAt.UTC()}
	d.Changes, err = changesAt(ctx, store.Views, all, selected.AppliedAt)
	if err != nil {
		return Deployment{}, err
	}
	choices, err := store.Definitions.ConditionChoices(ctx)
	if err != nil {
		return Deployment{}, err
	}
	if choice := choices.For(selected); choice.Conditions != "" {
		d.Choice = &choice
	}
	replacesConditions := slices.ContainsFunc(d.Changes, func(c Change) bool { return len(c.Old) > 0 && len(c.New) > 0 })
	if !replacesConditions && d.Choice == nil {
		return Deployment{}, fmt.Errorf("%w with version %d of %s", ErrUnchanged, version, name)
	}
	return d, nil
}

// changesAt returns the changes of the deployment at a time.
func changesAt(ctx context.Context, views *sagastore.Views, all []*sagastore.Version, at time.Time) ([]Change, error) {
	var changes []Change
	for _, v := range all {
		if !v.AppliedAt.Equal(at) || isRenamedAway(all, v) {
			continue
		}
		before := predecessor(all, v)
		c := Change{Destination: v.Name, Version: v.Version, Old: linesOf(before), New: linesOf(v)}
		var err error
		c.WaitingCalls, err = views.CallsWaitingBefore(ctx, v)
		if err != nil {
			return nil, err
		}
		// A call can also park for a file that receives its event again, after a version that did not.
		if c.Parked > 0 || !slices.Equal(c.Old, c.New) && !areNotices(before, v) {
			changes = append(changes, c)
		}
	}
	return changes, nil
}

// ChangedVersions returns the versions of a destination that have changed its conditions.
func ChangedVersions(all []*sagastore.Version, name string) []int {
	var versions []int
	for _, v := range all {
		if v.Name == name && AreChangedBy(all, v) {
			versions = append(versions, v.Version)
		}
	}
	return versions
}

// AreChangedBy reports whether v replaces the conditions of an earlier version, other than those of a notice. all need not
// have v yet.
func AreChangedBy(all []*sagastore.Version, v *sagastore.Version) bool {
	before := predecessor(all, v)
	return before != nil && !v.Removed && !areNotices(before, v) && !slices.Equal(linesOf(before), linesOf(v))
}

// predecessor returns the file that v replaces, which may have a former name, or nil.
func predecessor(all []*sagastore.Version, v *sagastore.Version) *sagastore.Version {
	var latest *sagastore.Version
	for _, other := range all {
		isOwn := other.Name == v.Name && other.Version < v.Version
		isFormer := slices.Contains(v.FormerNames, other.Name) && (v.AppliedAt.IsZero() || other.AppliedAt.Before(v.AppliedAt))
		if (isOwn || isFormer) && !other.Removed && (latest == nil || other.AppliedAt.After(latest.AppliedAt)) {
			latest = other
		}
	}
	return latest
}

// isRenamedAway reports whether v removes a name that another destination has taken over.
func isRenamedAway(all []*sagastore.Version, v *sagastore.Version) bool {
	return v.Removed && slices.ContainsFunc(all, func(other *sagastore.Version) bool {
		return other.AppliedAt.Equal(v.AppliedAt) && slices.Contains(other.FormerNames, v.Name)
	})
}

// areNotices reports whether v makes only notices, and so did the version before it, which may be nil.
func areNotices(before, v *sagastore.Version) bool {
	return v.Rules.IsNotice() && (before == nil || before.Rules.IsNotice())
}

// linesOf returns the conditions of a version in the words of its file. It returns nil for a removal, and for nil.
func linesOf(v *sagastore.Version) []string {
	if v == nil || v.Removed {
		return nil
	}
	spec, err := endpoint.ParseVersion(v)
	if err != nil {
		return []string{err.Error()}
	}
	var lines []string
	for _, route := range spec.Routes {
		if route.When == nil {
			return append(lines, "when: true")
		}
		lines = append(lines, "when: "+route.When.String())
	}
	if spec.Single {
		return lines
	}
	return append(lines, "otherwise: "+otherwiseWord(spec))
}

func otherwiseWord(spec *config.Spec) string {
	switch spec.Otherwise {
	case saga.OutcomeSkipped:
		return "skip"
	case saga.OutcomeRejected:
		return "reject"
	default:
		return "park"
	}
}
