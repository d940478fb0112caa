package sagastore

import (
	"slices"
)

// A step keeps the rules of its own version. This file derives the few things that later versions
// change about it: the destination's names, its pivot, and the responses that it leaves unread.

// applyLaterVersions sets Rules.LaterNames and Rules.PivotInLatest in every version. It also sets
// Rules.AfterUnread in those of release 0.3, which did not store it.
func applyLaterVersions(byName map[string][]*Version) {
	for name, versions := range byName {
		last := versions[len(versions)-1]
		earlier := slices.Clone(versions)
		for _, former := range last.FormerNames {
			for _, v := range renamedVersions(byName[former], last) {
				v.Rules.LaterNames = append(v.Rules.LaterNames, name)
				earlier = append(earlier, v)
			}
		}

		// A pivot that has moved to other events says nothing about the calls of the old ones.
		file := LatestFile(versions, name)
		for _, v := range earlier {
			if file != nil && file.Rules.Pivot && file.sharesEventType(v) {
				v.Rules.PivotInLatest = true
			}
			if file != nil && v.Rules.IsOwed() && v.Rules.AfterUnread == nil {
				isNew := func(name string) bool { return !slices.Contains(v.Rules.After, name) }
				v.Rules.AfterUnread = slices.DeleteFunc(slices.Clone(file.Rules.AfterUnread), isNew)
			}
		}
	}
}

// renamedVersions returns the versions of a former name that successor continues. If both names are
// active, the versions since the former one's last removal are those of another destination.
func renamedVersions(versions []*Version, successor *Version) []*Version {
	if successor.Removed {
		return versions
	}
	end := len(versions)
	for end > 0 && !versions[end-1].Removed {
		end--
	}
	return versions[:end]
}

func (v *Version) sharesEventType(other *Version) bool {
	isShared := func(eventType string) bool { return slices.Contains(other.EventTypes, eventType) }
	return v.Aggregate == other.Aggregate && slices.ContainsFunc(v.EventTypes, isShared)
}

// namesAcrossRenames returns a destination's name, and all that it has had before or since.
func (c *catalog) namesAcrossRenames(name string) []string {
	names := c.allNames(name)
	if last := c.lastVersion(name); last != nil {
		names = append(names, last.Rules.LaterNames...)
	}
	return names
}
