package sagastore

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// destinationPolicies returns the part of each source's saga.Policy that follows from its destinations. Call it after
// applyLaterVersions.
func destinationPolicies(byName map[string][]*Version) map[string]saga.Policy {
	policies := map[string]saga.Policy{}
	for name, versions := range byName {
		last := versions[len(versions)-1]
		policy := policies[last.Aggregate]
		switch {
		case !last.Removed:
			addActiveDestination(&policy, last)
		case !isRenamed(byName, last):
			policy.RemovedDestinations = append(policy.RemovedDestinations, name)
			policy.RemovedDestinations = append(policy.RemovedDestinations, leftWithoutFollowUp(byName, last)...)
		}
		for _, v := range versions {
			policy.UnreadDependencies = append(policy.UnreadDependencies, v.Rules.AfterUnread...)
		}
		slices.Sort(policy.UnreadDependencies)
		policy.UnreadDependencies = slices.Compact(policy.UnreadDependencies)
		policies[last.Aggregate] = policy
	}
	return policies
}

func addActiveDestination(policy *saga.Policy, v *Version) {
	if v.Rules.PivotEvent {
		policy.PivotEvents = append(policy.PivotEvents, v.EventTypes...)
	}
	if v.Rules.IsNotice() {
		return
	}
	if policy.Subscribers == nil {
		policy.Subscribers = map[string][]string{}
	}
	for _, eventType := range v.EventTypes {
		policy.Subscribers[eventType] = append(policy.Subscribers[eventType], v.Name)
	}
}

// leftWithoutFollowUp returns the destinations that have lost their follow-up with a removal, such as a provider whose refund
// is gone. The removed file parks rejections and has a condition about them, and no such file of its events runs after them now.
func leftWithoutFollowUp(byName map[string][]*Version, removal *Version) []string {
	if !removal.Rules.ParkRejections {
		return nil
	}
	names := slices.Clone(removal.Rules.ConditionsRead)
	for _, versions := range byName {
		v := versions[len(versions)-1]
		if !v.Removed && v.Rules.ParkRejections && v.sharesEventType(removal) {
			names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(v.Rules.After, name) })
		}
	}
	return names
}

// isRenamed reports whether an active destination continues the one that a version removes.
func isRenamed(byName map[string][]*Version, removal *Version) bool {
	return slices.ContainsFunc(removal.Rules.LaterNames, func(name string) bool {
		versions := byName[name]
		return !versions[len(versions)-1].Removed
	})
}

// policyOf returns the policy of a source.
func (c *catalog) policyOf(name string) saga.Policy {
	c.mu.RLock()
	defer c.mu.RUnlock()
	source := c.sources.Get(name)
	policy := c.policies[name]
	policy.HasCreates = len(source.CreatedBy) > 0
	policy.KeepAfterPivot = source.KeepsAfterPivot()
	return policy
}
