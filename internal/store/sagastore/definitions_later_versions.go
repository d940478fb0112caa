package sagastore

import (
	"regexp"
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
			if v != last && v.Rules.IsOwed() && v.Rules.AfterUnread == nil {
				v.Rules.AfterUnread = v.unreadOfRelease03(file)
			}
		}
	}
}

// unreadOfRelease03 returns Rules.AfterUnread for a version that may predate that field. The first deployment after the
// upgrade registers the same file again with it. For any other version, this package cannot parse the file, so it lists the
// destinations that no expression can read, because the text never names them after "from".
func (v *Version) unreadOfRelease03(latest *Version) []string {
	if latest != nil && latest.Hash == v.Hash && latest.Rules.AfterUnread != nil {
		return latest.Rules.AfterUnread
	}
	var unread []string
	for _, name := range v.Rules.After {
		if !regexp.MustCompile(`from\W{1,4}` + regexp.QuoteMeta(name) + `\b`).Match(v.Source) {
			unread = append(unread, name)
		}
	}
	return unread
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
