package destinations

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// moveAdvice names the procedures that do not harm open orders. Ebb cannot tell a renamed event from a moved call.
const moveAdvice = "if the service has renamed the event, list both names in `on` and in the source file, and write each event " +
	"under only one, as docs/reference/source-files.md#rename-an-event shows; " +
	"otherwise, keep a file on each event, as examples/move-a-call shows"

// History is what an installation has run so far. It decides whether a file is safe for the orders that are open.
type History struct {
	// Versions holds all registered versions, in ascending order for each name.
	Versions []*sagastore.Version
	// Succeeded names the destinations that have had a successful call.
	Succeeded []string
}

// CheckFile returns an error if a file cannot replace what is registered without harming open orders. A prune
// overrides a [*MoveError], but no other error.
func (h History) CheckFile(file *config.Spec) error {
	if move := h.findMove(file); move != nil {
		return move
	}
	return h.checkHandlerSwitch(file)
}

// checkHandlerSwitch refuses a change between HTTP and Go under one name. Only a name's latest
// version makes calls, and it could not send the undos that the other kind has stored. After a
// rename, the former name still sends them. A prune does not lift the refusal, because a rename is
// always possible.
func (h History) checkHandlerSwitch(file *config.Spec) error {
	last := sagastore.Latest(h.Versions)[file.Name]
	if last == nil || !slices.Contains(h.Succeeded, file.Name) {
		return nil
	}
	registered, err := endpoint.ParseVersion(last)
	if err != nil {
		return nil //nolint:nilerr // a version that this release cannot read must remain replaceable
	}
	if registered.Handler == file.Handler {
		return nil
	}
	change := "from a Go handler to HTTP"
	if file.Handler {
		change = "from HTTP to a Go handler"
	}
	message := fmt.Sprintf("%q would change %s, which would block the undos of its earlier calls", file.Name, change)
	suggestion := fmt.Sprintf("give the destination a new name, and add `renamed_from: %s`", file.Name)
	return yamlfile.AsError([]yamlfile.Problem{yamlfile.ProblemAt(file.File, file.KeyPos("destination"), message, suggestion)})
}

// MoveError refuses a move: a file that both drops and adds an event type, compared with a version that it replaces.
// If a charge moves from order.placed to order.shipped, the orders between those events are charged twice. If it moves
// the other way, they are never charged. A change of source is a move too, even if the event types keep their names.
//
// Ebb does not count those orders, because it cannot know which will get another event. For the
// same reason, the safe procedure keeps a file on each event for good: nobody knows when an old
// order has had its last one.
//
// An addition that is followed by a drop is not refused. The addition looks like any other, and
// holding back the drop would prolong the double calls and block rollbacks. It is also the right
// way to rename an event type, which Ebb cannot tell from a move.
type MoveError struct {
	from *sagastore.Version
	to   *config.Spec
}

// Error returns the file's position, the move and its safe alternative.
func (m *MoveError) Error() string { return m.problem().String() }

func (m *MoveError) problem() yamlfile.Problem {
	if changesAggregate(m.from, m.to) {
		message := fmt.Sprintf("%q moves the call of %s version %d from the source %s to %s, so an open order could miss it",
			m.to.Name, m.from.Name, m.from.Version, m.from.Aggregate, m.to.Aggregate)
		return yamlfile.ProblemAt(m.to.File, m.to.KeyPos("aggregate"), message, "keep this file, and add another one for "+m.to.Aggregate)
	}
	message := fmt.Sprintf("%q moves the call of %s version %d from %s to %s, so an open order could get it twice or not at all",
		m.to.Name, m.from.Name, m.from.Version,
		strings.Join(without(m.from.EventTypes, m.to.EventTypes), ", "),
		strings.Join(without(m.to.EventTypes, m.from.EventTypes), ", "))
	return yamlfile.ProblemAt(m.to.File, m.to.KeyPos("on"), message, moveAdvice)
}

// concerns reports whether a destination receives an event of either side of the move.
func (m *MoveError) concerns(s *config.Spec) bool {
	receivesAny := func(source string, eventTypes []string) bool {
		return s.Aggregate == source && slices.ContainsFunc(s.EventTypes, func(t string) bool { return slices.Contains(eventTypes, t) })
	}
	return receivesAny(m.from.Aggregate, m.from.EventTypes) || receivesAny(m.to.Aggregate, m.to.EventTypes)
}

// findMove returns the move that a file makes, or nil.
func (h History) findMove(file *config.Spec) *MoveError {
	latest := sagastore.Latest(h.Versions)
	for _, name := range replacedNames(file, latest) {
		for _, v := range h.versionsSinceLastAddition(name) {
			drops := len(without(v.EventTypes, file.EventTypes)) > 0
			adds := len(without(file.EventTypes, v.EventTypes)) > 0
			isMove := drops && adds || changesAggregate(v, file)
			if isMove && h.isNeededByOrders(file, v) {
				return &MoveError{from: v, to: file}
			}
		}
	}
	return nil
}

// changesAggregate reports whether a file belongs to another source than a version. It is false if the file's source is unknown.
func changesAggregate(v *sagastore.Version, file *config.Spec) bool {
	return file.Aggregate != "" && file.Aggregate != v.Aggregate
}

// isNeededByOrders reports whether open orders may count on the call of a version that a file replaces. They do not if it
// has never succeeded under any of its names, so a mistake in a new file is easy to correct. But a success of a call that
// it runs after counts too. For example, authorized orders need their capture even if none has shipped yet.
func (h History) isNeededByOrders(file *config.Spec, replaced *sagastore.Version) bool {
	latest := sagastore.Latest(h.Versions)
	names := lineage(file, latest)
	for _, earlier := range slices.Concat(file.Rules.After, replaced.Rules.After) {
		names = append(names, sagastore.Lineage(latest, earlier)...)
	}
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(h.Succeeded, name) })
}

// replacedNames returns the names whose place a file takes: the active ones among its own name and its renamed_from.
// If none is active, the file brings a removed destination back, and all of them count.
func replacedNames(file *config.Spec, latest map[string]*sagastore.Version) []string {
	names := append([]string{file.Name}, file.RenamedFrom...)
	active := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return latest[name] == nil || latest[name].Removed })
	if len(active) > 0 {
		return active
	}
	return names
}

// versionsSinceLastAddition returns a destination's versions from its latest back to the last one that added an event
// type or changed its source. Comparing a file with all of them reveals a move that is split over two deployments.
// For example, after the versions [a, b] and [a], the file [a, c] moves the call from b to c. The file [a, b] is only a rollback.
func (h History) versionsSinceLastAddition(name string) []*sagastore.Version {
	var found []*sagastore.Version
	for _, v := range slices.Backward(h.Versions) {
		if v.Name != name || v.Removed {
			continue
		}
		if len(found) > 0 {
			next := found[len(found)-1]
			if next.Aggregate != v.Aggregate || len(without(next.EventTypes, v.EventTypes)) > 0 {
				break
			}
		}
		found = append(found, v)
	}
	return found
}

// without returns the names that are not among the others.
func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
