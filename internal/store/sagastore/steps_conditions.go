package sagastore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// TestConditionsFunc returns what the conditions of version v say about the event of c. v may have another name than the
// step's destination. Like ClaimRequest.Prepare, it runs with the aggregate locked.
type TestConditionsFunc func(v *Version, c Claimed, responses map[string]Response) saga.Verdict

// hasChangedFile reports whether a step's destination has a later version than the one whose conditions decide the step.
func (u *unitOfWork) hasChangedFile(t *saga.Step) bool {
	latest := u.store.catalog.lastVersion(t.Dest)
	return latest != nil && latest.Version > t.DecidingVersion()
}

// chooseVersion pins step t to the version under which it is about to be claimed. It returns false if the step must not
// be claimed, usually because it has parked or ended instead.
func (u *unitOfWork) chooseVersion(ctx context.Context, req ClaimRequest, k Key, s *saga.Saga, t *saga.Step, m *requestInput) bool {
	a := u.aggs[k].agg
	switch {
	case t.Dir == saga.Undo, !u.hasChangedFile(t), u.repeatsLostCondition(s, t):
		return true
	case !m.hasAllResponses: // the file has changed during this transaction, so the step is left to Claim
		return false
	case m.err != nil, req.TestConditions == nil, t.State == saga.Resolving && !t.InDoubt(): // no condition decides this claim
		u.pin(a, s, t)
		return true
	case !a.IsAboutToTestConditions(u.env, s, t):
		return true
	}
	history, err := u.testConditions(ctx, req, k, s, t, m)
	if err != nil {
		u.fail(err)
		return false
	}
	if m.err != nil { // a response cannot be decrypted, so the claim only schedules a retry
		return true
	}
	env := u.env
	env.Connection = req.Connection
	return a.FollowConditions(env, s.ID, t.Dest, history)
}

// testConditions returns the verdicts of the versions of a step's destination, and the choices for their deployments.
func (u *unitOfWork) testConditions(
	ctx context.Context, req ClaimRequest, k Key, s *saga.Saga, t *saga.Step, m *requestInput,
) (saga.ConditionHistory, error) {
	all := u.store.catalog.versionsUnderAnyName(t.Dest)
	versions := slices.DeleteFunc(slices.Clone(all), func(v *Version) bool {
		if v.Name == t.Dest && v.Version <= t.DecidingVersion() {
			return v.Version != t.DecidingVersion()
		}
		// Once a name is in use again, the file that took it over is another destination.
		isUnrelated := v.Name != t.Dest && !u.store.catalog.lastVersion(t.Dest).Removed
		return isUnrelated || v.Removed || !slices.Contains(v.EventTypes, s.EventType)
	})
	history := saga.ConditionHistory{Registered: len(all)}
	for _, v := range versions {
		verdict, err := u.verdictOf(ctx, req, k, s, t, m, v)
		if err != nil {
			return history, err
		}
		history.Versions = append(history.Versions, saga.TestedVersion{Dest: v.Name, Version: v.Version, Rules: &v.Rules, Verdict: verdict})
	}
	differs := func(v saga.TestedVersion) bool { return v.Verdict != history.Versions[0].Verdict }
	if !slices.ContainsFunc(history.Versions, differs) {
		return history, nil
	}
	if u.conditionChoices == nil {
		choices, err := readConditionChoices(ctx, u.tx)
		if err != nil {
			return history, fmt.Errorf("test the conditions of %s: %w", t.Dest, err)
		}
		u.conditionChoices = choices
	}
	for i, v := range versions {
		history.Versions[i].Choice = u.conditionChoices.For(v).Conditions
	}
	return history, nil
}

// verdictOf tests the conditions of version v with the responses that step t would read under that version.
func (u *unitOfWork) verdictOf(
	ctx context.Context, req ClaimRequest, k Key, s *saga.Saga, t *saga.Step, m *requestInput, v *Version,
) (saga.Verdict, error) {
	if !u.aggs[k].agg.CanTestConditions(s, t, &v.Rules) {
		return saga.VerdictUnknown, nil
	}
	input := requestInput{responses: maps.Clone(m.responses)}
	if v.Rules.Conditional || len(v.Rules.ConditionsRead) > 0 {
		adopted := *t
		adopted.Rules = &v.Rules
		if err := u.addDependencyResponses(ctx, k, s, &adopted, &input); err != nil {
			return saga.VerdictUnknown, err
		}
	}
	if input.err != nil {
		m.err = input.err
		return saga.VerdictUnknown, nil
	}
	start := time.Now()
	verdict := req.TestConditions(v, u.describeClaim(req, k, s, t, m), input.responses)
	u.rendering += time.Since(start)
	return verdict, nil
}

// versionsUnderAnyName returns the versions of a destination, and then those that have its name as a former one, each in
// the order of their registration.
func (c *catalog) versionsUnderAnyName(name string) []*Version {
	c.mu.RLock()
	defer c.mu.RUnlock()
	var renamed []*Version
	for _, other := range c.names {
		for _, v := range c.versions[other] {
			if slices.Contains(v.FormerNames, name) {
				renamed = append(renamed, v)
			}
		}
	}
	slices.SortStableFunc(renamed, func(x, y *Version) int { return x.AppliedAt.Compare(y.AppliedAt) })
	return slices.Concat(c.versions[name], renamed)
}
