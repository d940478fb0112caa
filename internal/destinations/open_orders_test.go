package destinations

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// A deployment is the files that are applied, and the description of their plan by [changes].
type deployment struct {
	prune bool
	files files
	want  string
}

// deployInTurn applies deployments to an empty store, in which only the destination pay has a successful call. It
// returns the last plan.
func deployInTurn(t *testing.T, deployments ...deployment) Plan {
	t.Helper()
	var defs definitions
	var plan Plan
	creates := fileOn("stock", "order", "OrderCreated", "")
	defs.apply(PlanConfig{Files: files{creates}})
	for i, d := range deployments {
		plan = defs.apply(PlanConfig{Files: append(d.files, creates), Prune: d.prune, Succeeded: []string{"pay"}})
		require.Equal(t, d.want, changes(plan), "deployment %d: %v", i, refusals(plan))
	}
	return plan
}

func TestNewPlan_RefusesMoves(t *testing.T) {
	t.Parallel()
	on := func(name, eventTypes string) yamlfile.File { return fileOn(name, "order", "["+eventTypes+"]", "") }
	pay := func(eventTypes string) files { return files{on("pay", eventTypes)} }
	renamed := func(eventTypes string) files {
		return files{fileOn("charge", "order", "["+eventTypes+"]", "renamed_from: pay")}
	}
	const keep, prune = false, true
	first := deployment{keep, pay("A, B"), "pay added 1"}
	for name, deployments := range map[string][]deployment{
		"move":        {{keep, pay("A, C"), "pay refused"}, {prune, pay("A, C"), "pay changed 2"}, {keep, pay("A, C, D"), "pay changed 3"}},
		"abandoned":   {{keep, pay("C"), "pay refused"}, {keep, pay("A, B"), ""}},
		"rolled back": {{prune, pay("C"), "pay changed 2"}, {keep, pay("A, B"), "pay refused"}},
		"reordered":   {{keep, pay("B, A"), "pay changed 2"}},
		"addition, rolled back and forth": {
			{keep, pay("A, B, C"), "pay changed 2"}, {keep, pay("A, B"), "pay changed 3"}, {keep, pay("A, B, C"), "pay changed 4"},
		},
		"two drops, one rolled back": {
			{keep, pay("A, B, C"), "pay changed 2"}, {keep, pay("A, B"), "pay changed 3"},
			{keep, pay("A"), "pay changed 4"}, {keep, pay("A, B"), "pay changed 5"},
		},
		"drop, then add":      {{keep, pay("A"), "pay changed 2"}, {keep, pay("A, C"), "pay refused"}},
		"add, then drop":      {{keep, pay("A, B, C"), "pay changed 2"}, {keep, pay("A, C"), "pay changed 3"}},
		"removed, then added": {{prune, nil, "pay removed 2"}, {keep, pay("C"), "pay refused"}, {keep, pay("A, B"), "pay added 3"}},
		"renamed, then moved": {{keep, renamed("A, B"), "charge added 1, pay removed 2"}, {keep, files{on("charge", "C")}, "charge refused"}},
		"without any success": {
			{keep, append(pay("A, B"), on("mail", "A")), "mail added 1"},
			{keep, append(pay("A, B"), on("mail", "C")), "mail changed 2"},
		},
		"without a success, after a destination that has one": {
			{keep, append(pay("A, B"), fileOn("capture", "order", "B", "after: pay")), "capture added 1"},
			{keep, append(pay("A, B"), fileOn("capture", "order", "A", "after: pay")), "capture refused"},
			{keep, append(pay("A, B"), on("capture", "A")), "capture refused"},
		},
		"to another source": {
			{keep, files{fileOn("pay", "trip", "[A, B]", ""), on("mail", "A")}, "mail waits, pay refused"},
			{prune, files{fileOn("pay", "trip", "[A, B]", "")}, "pay changed 2"},
			{keep, files{fileOn("pay", "trip", "[A, B]", "timeout: 5s")}, "pay changed 3"},
		},
		"under another name": {{keep, files{edited(on("charge", "C"), "/charge", "/pay")}, "charge waits"}},
		"renamed and moved": {
			{keep, renamed("C"), "charge refused, pay waits"},
			{prune, renamed("C"), "charge added 1, pay removed 2"},
			{keep, renamed("C, D"), "charge changed 2"},
		},
		"other changes wait": {
			{keep, files{on("pay", "C"), on("old", "B"), on("new", "C"), on("mail", "D")}, "mail waits, new waits, old waits, pay refused"},
			{prune, files{on("pay", "C"), on("old", "B"), on("new", "C"), on("mail", "D")}, "mail added 1, new added 1, old added 1, pay changed 2"},
		},
		"other changes wait for a pruned move that is invalid": {
			{prune, files{fileOn("pay", "order", "C", "after: nobody"), on("old", "B")}, "old waits, pay refused"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			deployInTurn(t, append([]deployment{first}, deployments...)...)
		})
	}
}

func TestNewPlan_ExplainsAMove(t *testing.T) {
	t.Parallel()
	const want = `pay.yaml:3:1: "pay" moves the call of pay version 1 from B to C, so an open order could get it twice or not at all ` +
		"(if the service has renamed the event, list both names in `on` and in the source file, and write each event under only one, " +
		"as docs/reference/source-files.md#rename-an-event shows; otherwise, keep a file on each event, as examples/move-a-call shows)"
	first := deployment{files: files{fileOn("pay", "order", "[A, B]", "")}, want: "pay added 1"}
	moved := files{fileOn("pay", "order", "[A, C]", "")}

	refused := deployInTurn(t, first, deployment{files: moved, want: "pay refused"})
	require.EqualError(t, refusals(refused), want)

	pruned := deployInTurn(t, first, deployment{prune: true, files: moved, want: "pay changed 2"})
	require.Len(t, pruned.Entries[0].Warnings, 1)
	require.Equal(t, want, pruned.Entries[0].Warnings[0].String())
}

func TestNewPlan_RefusesASwitchBetweenHTTPAndGo(t *testing.T) {
	t.Parallel()
	http := func(name string) files { return files{fileOn(name, "order", "A", "")} }
	handler := func(name, extra string) files {
		text := "destination: " + name + "\naggregate: order\non: A\non_rejected: park\nhandler: go\n" + extra
		return files{{Path: name + ".yaml", Data: []byte(text)}}
	}
	const keep, prune = false, true
	for name, deployments := range map[string][]deployment{
		"to Go":               {{keep, http("pay"), "pay added 1"}, {prune, handler("pay", ""), "pay refused"}},
		"to HTTP":             {{keep, handler("pay", ""), "pay added 1"}, {prune, http("pay"), "pay refused"}},
		"without any success": {{keep, http("mail"), "mail added 1"}, {keep, handler("mail", ""), "mail changed 2"}},
		"after a removal":     {{keep, http("pay"), "pay added 1"}, {prune, nil, "pay removed 2"}, {keep, handler("pay", ""), "pay refused"}},
		"renamed, and rolled back": {
			{keep, http("pay"), "pay added 1"},
			{keep, handler("charge", "renamed_from: pay"), "charge added 1, pay removed 2"},
			{prune, handler("pay", "renamed_from: charge"), "charge waits, pay refused"},
			{prune, http("pay"), "charge removed 2, pay added 3"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			deployInTurn(t, deployments...)
		})
	}
}
