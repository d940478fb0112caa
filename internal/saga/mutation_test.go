//go:build !race

package saga_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// mutationVariable names the active mutation in a process that runs the mutated package.
const mutationVariable = "EBB_TEST_MUTATION"

// A mutation disables one safety rule by editing the package's source.
type mutation struct {
	name  string // describes the faulty behavior
	world bounds // in which the model must notice it
	edits []edit
}

// explore searches the short histories of the mutation's world, which suffice to detect it.
func (m mutation) explore() outcome {
	outcomes(&m.world)
	return explore(&m.world, 100_000)
}

// An edit replaces text that occurs exactly once in a file. In the replacement, $0 is the original
// text, and MUTATED is a condition that holds while the mutation is active. The condition lets all
// mutations share one compilation.
type edit struct{ file, text, replacement string }

// earlyLookups makes every lookup happen within the consistency delay.
func earlyLookups(b *bounds) {
	b.earlyLookups = true
	b.each(func(r *saga.Rules) { r.ConsistencyDelay = time.Hour })
}

func mutations() []mutation {
	faulty := orders(faults(2), repartitioned)
	oneStep := plans([]saga.Rules{after()}, []int{0})
	return []mutation{
		{"a call is resent with another credential", orders(oneStep, faults(1), rotates), []edit{
			{"connection.go", "case t.CredentialChanged && sendsRequest", "$0 && !MUTATED"},
		}},
		{"a new address is trusted to know a call", orders(oneStep, faults(1), lookup, moves), []edit{
			{"lookup.go", "case t.AddressChanged && t.findsNoEffect(env, r)", "$0 && !MUTATED"},
		}},
		{"a 404 at a new address ends a pending call", orders(oneStep, faults(1), asynchronous(polls), deletes, moves), []edit{
			{"connection.go", "case endsPendingCall && t.AddressChanged", "$0 && !MUTATED"},
		}},
		{"a 404 for a new credential ends a pending call", orders(oneStep, faults(1), asynchronous(polls), deletes, rotates), []edit{
			{"connection.go", "case endsPendingCall && t.CredentialChanged", "$0 && !MUTATED"},
		}},
		{"a call is undone by a key that is unknown", orders(oneStep, faults(1), undoByKey, rotates), []edit{
			{"connection.go", "case isElsewhere && sendsRequest", "$0 && !MUTATED"},
		}},
		{"manual work drops a doubt", orders(oneStep, faults(1), resolutions(1)), []edit{
			{"conflict.go", "t.InDoubt() && !t.IsNotice()", "$0 && !MUTATED"},
		}},
		{"a delay is ignored", orders(oneStep, delayed(0)), []edit{
			{"claim.go", "t.NotBefore > env.Now", "$0 && !MUTATED"},
		}},
		{"a cancel waits for a delay", orders(plans([]saga.Rules{after(), after()}, []int{0}, []int{1}), delayed(1), pivot(1)), []edit{
			{"pivot.go", "if len(pivots) == 0 {", "if MUTATED { return len(pivots) > 0 }\n $0"},
		}},
		{"a timely cancel is kept", orders(oneStep, timelyCancel, delayed(0), pivot(0)), []edit{
			{"pivot.go", "s.CanceledBeforePivotDue && s.PivotCancelLimit == 0", "$0 && !MUTATED"},
		}},
		{"a cancel waits for an overdue step", orders(plans([]saga.Rules{after(), after()}, []int{0}, []int{1}), delayed(1), pivot(1)), []edit{
			{"delay.go", "includesOverdue: true", "includesOverdue: !MUTATED"},
		}},
		{"a skipped delay prevents doubt", orders(chain, delayed(0), loss, skipsFirstCall, idempotency(saga.NotIdempotent)), []edit{
			{"delay.go", "!mayEndUnsent", "($0 || MUTATED)"},
		}},
		{"a failed poll is a timeout", orders(oneStep, abortable, faults(2)), []edit{
			{"pending.go", "r.Outcome == OutcomePending && env.Now", "(r.Outcome == OutcomePending || MUTATED) && env.Now"},
		}},
		{"an undo times out like its call", orders(oneStep, patientUndo, faults(1)), []edit{
			{"pending.go", "case t.Pending() && t.Dir == Undo", "$0 && !MUTATED"},
		}},
		{"a call times out like its undo", orders(oneStep, hastyUndo, faults(1)), []edit{
			{"pending.go", "case t.Pending():", "$0\n if MUTATED { return t.Rules.UndoPendingTimeout }"},
		}},
		{"a timeout ends the step", orders(oneStep, abortable, faults(1)), []edit{
			{"pending.go", "cause := &Step{}", "$0\n if MUTATED { defer t.finish(Rejected, reason) }"},
		}},
		{"an abort ends the step", orders(oneStep, abortable, faults(1)), []edit{
			{"pending.go", "t.Abort = AbortSent", "$0\n if MUTATED { defer t.finish(Abandoned, r.Reason) }"},
		}},
		{"a running saga sends an abort", orders(oneStep, abortable, faults(1)), []edit{
			{"pending.go", "return s.State.BeingCompensated() &&", "return (s.State.BeingCompensated() || MUTATED) &&"},
		}},
		{"a timeout compensates past a pivot", orders(independent, pivot(0), abortable, faults(1)), []edit{
			{"pending.go", "(*Saga).pastPivot)", "$0 && !MUTATED"},
		}},
		{"a missing callback ignores the hold", orders(oneStep, awaited, faults(1), hold), []edit{
			{"pending.go", "env.isOnHold(t)", "$0 && !MUTATED"},
		}},
		{"a cancel overtakes a pivot that has timed out", checkout(abortable, faults(1)), []edit{
			{"pivot.go", "return s.TimedOut &&", "return !MUTATED && s.TimedOut &&"},
		}},
		{"no undo waits for a pending step", orders(chain, abortable, faults(1)), []edit{
			{"pending.go", "t.Abort == AbortUndoLater", "($0 || MUTATED)"},
		}},
		{"a step that is undone later blocks undos", orders(chain, abortable, undoLater, faults(1)), []edit{
			{"undo_order.go", "!s.UndoesLater(t)", "($0 || MUTATED)"},
		}},
		{"a step that is undone later blocks the next card", anotherCard(abortable, undoLater, faults(1), cancelAt(15)), []edit{
			{"pending.go", "!s.UndoesLater(t)", "($0 || MUTATED)"},
		}},
		{"a step that is undone later is forgotten", orders(oneStep, abortable, undoLater, faults(1)), []edit{
			{"doubt.go", "s.UndoesLater(t) && t.Rules.UndoNone", "s.UndoesLater(t) && (t.Rules.UndoNone || MUTATED)"},
		}},
		{"the next card does not wait for an undo", anotherCard(cancelAt(15)), []edit{
			{"wait.go", "if e.blocksLaterEvents()", "$0 && !MUTATED"},
		}},
		{"results are accepted under any epoch", faulty, []edit{
			{"record.go", "current := t.State == Calling && t.Epoch == epoch", "$0 || MUTATED"},
		}},
		{"a missing response is treated as no effect", faulty, []edit{
			{"record.go", "if addsDoubt", "$0 && !MUTATED"},
			{"lease.go", "if sent {\n\t\tt.setInDoubt()", "if sent && !MUTATED {\n t.setInDoubt()"},
			{"compensate.go", "case !t.InDoubt():", "case !t.InDoubt() || MUTATED:"},
		}},
		{"nothing advances after a transition", faulty, []edit{
			{"advance.go", "func (a *Aggregate) advance(env Env) {", "$0\n if MUTATED { return }"},
		}},
		{"a claim does not recheck ordering", faulty, []edit{
			{"claim.go", "t.State == Ready && (!a.mayStart(s, t)", "$0 && !MUTATED"},
		}},
		{"a cancel ignores events consumed later", faulty, []edit{
			{"ingest.go", "if !s.precedesCancel(a.CancelLimit)", "$0 || MUTATED"},
			{"ingest.go", "expectBy Instant) {\n\ts := a.Find(ev.ID)", "$0\n if MUTATED { a.CancelLimit = 0 }"},
		}},
		{"a rejected create compensates only its own saga", faulty, []edit{
			{"outlive_create.go", "if create.isForward()", "$0 || MUTATED"},
		}},
		{"an event runs after the cancel", edited(cancelAt(15)), []edit{
			{"outlive_create.go", "return isTheCancel", "$0 || MUTATED"},
		}},
		{"a rejected create also voids later creates", orders(recreated, cancelAt(0)), []edit{
			{"lifecycle.go", "if c.Kind == Create && !before(s, c)", "$0 && !(MUTATED && c == s)"},
		}},
		{"a step runs after a call that was given up", checkout(cancelAt(0), resolutions(1)), []edit{
			{"give_up.go", "if t.Dir != Do || t.Epoch > 0", "$0 || MUTATED"},
		}},
		{"an order is undone despite a recorded capture", checkout(pivotEvent, cancelAt(0), resolutions(1)), []edit{
			{"status.go", "return s.OutlivesCreate", "$0 && !MUTATED"},
		}},
		{"a create does not wait for the decision on a cancel", createdAfterCancel(), []edit{
			{"wait.go", "if live != nil", "$0 && !MUTATED"},
		}},
		{"a second create runs beside the first", orders(recreated, cancelAt(0)), []edit{
			{"second_create.go", "if s.Kind != Create || s.State != Running", "$0 || MUTATED"},
		}},
		{"a second attempt is given up while the first may fail", createdTwice(cancelAt(0)), []edit{
			{"second_create.go", "case live.State == Running && before(live, s)", "$0 && !MUTATED"},
		}},
		{"a cancel ignores a pivot behind a second attempt", createdTwice(pivotEvent), []edit{
			{"second_create.go", "!a.isSecondAttempt(x)", "($0 || MUTATED)"},
		}},
		{"a late cancel loses the next create", createdTwice(cancelAt(15), lateCancel), []edit{
			{"second_create.go", "if i < 0 || !a.Sagas[i].isForward()", "$0 || MUTATED"},
		}},
		{"a repeat runs", createdTwice(repeats(1), cancelAt(0)), []edit{
			{"ingest.go", "if ev.Kind == Repeat", "$0 && !MUTATED"},
		}},
		{"an event without the value runs", checkout(uncompared(1), cancelAt(0)), []edit{
			{"ingest.go", "s.parkUncompared(ev.Uncompared)", "if !MUTATED { $0 }"},
		}},
		{"a cancel ignores a pivot event", checkout(pivotEvent, free), []edit{
			{"pivot.go", "return slices.ContainsFunc(scope,", "return !MUTATED && slices.ContainsFunc(scope,"},
		}},
		{"a compensated pivot event no longer protects", checkout(pivotEvent), []edit{
			{"pivot.go", "return s.Kind != Repeat", "$0 && (!MUTATED || s.isForward())"},
		}},
		{"a restored cancel ignores a pivot event", checkout(pivotEvent, free, loss), []edit{
			{"restore.go", "if a.Policy.IsPivotEvent(e)", "$0 && !MUTATED"},
		}},
		{"a cancel ignores a pivot that was added later", checkout(pivotAddedLater(capture)), []edit{
			{"pivot.go", "t.Dir == Do && t.Rules.IsPivot()", "$0 && (t.Rules.Pivot || !MUTATED)"},
		}},
		{"a cancel ignores a pivot event that was added later", checkout(pivotEventAddedLater), []edit{
			{"pivot.go", "slices.Contains(p.PivotEvents, s.EventType)", "$0 && !MUTATED"},
		}},
		{"an event overtakes one under a former name", orders(renamed([]int{0}, []int{1})), []edit{
			{"lifecycle.go", "return t.isNamed(other.Dest)", "if MUTATED { return t.Dest == other.Dest }\n $0"},
		}},
		{"a pivot event fails with its create", checkout(pivotEvent, cancelAt(0)), []edit{
			{"outlive_create.go", "if a.Policy.IsPivotEvent(s)", "$0 && !MUTATED"},
		}},
		{"events outlive the pivot event that protected them", returned(pivotEvent, compensations(1)), []edit{
			{"compensate.go", "if s.OutlivesCreate", "$0 && !MUTATED"},
		}},
		{"a debt is compensated away", checkout(debts, cancelAt(0)), []edit{
			{"rejection.go", "case t.Rules.ParkRejections", "$0 && !MUTATED"},
		}},
		{"a hold takes over a debt", checkout(debts, hold, cancelAt(0)), []edit{
			{"rejection.go", ":\n\t\t// The call is a debt", " && !(MUTATED && env.OnHold(t))$0"},
		}},
		{"a skipped debt is reported as completed", checkout(debts, cancelAt(0), resolutions(1)), []edit{
			{"give_up.go", "givesUp := s.SkipGivesUp(t)", "$0 && !MUTATED"},
		}},
		{"a step does not wait for earlier events", checkout(cancelAt(0)), []edit{
			{"wait.go", "if !s.followsEarlierEvents(t)", "$0 || MUTATED"},
		}},
		{"a cancel does not wait for a pivot", checkout(), []edit{
			{"cancel.go", "a.meetsPivot(env, covered) || slices.ContainsFunc(allCovered, (*Saga).hasPivotInDoubt)", "($0) && !MUTATED"},
		}},
		{"a late cancel ignores a later pivot", checkout(cancelAt(15), lateCancel), []edit{
			{"pivot.go", "s.pastPivot() || slices.ContainsFunc(s.Steps, wasSent)", "($0) && !MUTATED"},
		}},
		{"an earlier event is compensated alone", authorizedTwice(cancelAt(0), compensations(1)), []edit{
			{"lifecycle.go", "a.buildsOn(s, t, all)", "$0 && !MUTATED"},
		}},
		{"an owed shipment keeps a call that builds on its undone create", labeledOnShipment(pivotEvent, compensations(1)), []edit{
			{"operator.go", "if a.mustBeUndoneBefore(owed, basis)", "$0 && !MUTATED"},
		}},
		{"a create runs after a cancel of no create", orders(strayCancel), []edit{
			{"ingest.go", "if a.followsUnmatchedCancel(s)", "$0 && !MUTATED"},
		}},
		{"a replay sends a create after a cancel of no create", orders(independent, missedBy(1), cancelAt(version(0)-1)), []edit{
			{"join.go", "t.parkAsCanceledFirst()", "if !MUTATED { $0 }"},
		}},
		{"a saga completes despite expected steps", faulty, []edit{
			{"advance.go", "if t.Dir == Do && !t.unblocksDependents()", "$0 && !(MUTATED && t.State == Expected)"},
		}},
		{"an undo does not wait for later steps", orders(faults(2), independent), []edit{
			{"undo_order.go", "(p.open() || p.pending()) && p.dependsOn(unit)", "$0 && !MUTATED"},
			{"undo_order.go", "if p.do.Seq > unit.do.Seq", "$0 && !MUTATED"},
		}},
		{"an undo does not wait for attempts in flight", faulty, []edit{
			{"undo_order.go", "p.do.State == Calling", "$0 && !MUTATED"},
		}},
		{"a rejected resend is trusted", orders(faults(2), idempotency(saga.Idempotent)), []edit{
			{"lookup.go", "case !t.InDoubt() || t.replaysResponse()", "$0 || MUTATED"},
		}},
		{"a paused step stays in doubt forever", orders(faults(1), maxElapsedExpires, pausable), []edit{
			{"doubt.go", "func (a *Aggregate) parkPaused(env Env) (changed bool) {", "$0\n if MUTATED { return false }"},
		}},
		{"a saga is compensated past its pivot", orders(pivot(0)), []edit{
			{"pivot.go", "func (s *Saga) pastPivot() bool {", "$0\n if MUTATED { return false }"},
		}},
		{"an unmatched response is a rejection", orders(unmatched(1)), []edit{
			{"record.go", "t.handleUnmatched(env, r)", `if MUTATED && t.Dir == Do && !t.Rules.HasLookup(Do) {
				a.reject(env, s, t, OutcomeRejected, r.Reason)
			} else { $0 }`},
		}},
		{"a reclassified rejection is trusted", orders(single, faults(1), unmatched(1), retries(1), idempotency(saga.Idempotent)), []edit{
			{"response.go", "t.clearDoubt() // any doubt came from this response\n\t}", "$0 else if MUTATED { t.clearDoubt() }"},
		}},
		{"not found is trusted for a pending step", orders(single, faults(1), asynchronous(polls)), []edit{
			{"lookup.go", "case t.Pending():", "case t.Pending() && !MUTATED:"},
		}},
		{
			"a result is delivered during a request",
			orders(single, faults(2), asynchronous(callbacks), idempotency(saga.Idempotent), retries(1)),
			[]edit{{"deliver.go", "!t.InDoubt() || t.State == Calling && !t.LookingUp", "!MUTATED && ($0)"}},
		},
		{"compensation ignores holds", orders(hold), []edit{
			{"rejection.go", "env.isOnHold(t)", "!MUTATED && $0"},
		}},
		{"a lost step record is treated as no effect", orders(loss, oneStep, idempotency(saga.NotIdempotent)), []edit{
			{"restore.go", "s.markInDoubt(env, history.Lost, delayed)", "if !MUTATED { $0 }"},
		}},
		{"an event from a lost period is treated as new", orders(lossOfTopics, oneStep, idempotency(saga.NotIdempotent)), []edit{
			{"ingest.go", "s.markInDoubt(env, ev.Lost, a.stepsUnsentDuring(env, ev.Lost))", "if !MUTATED { $0 }"},
		}},
		{"a cancel from a lost period is treated as new", orders(lossOfTopics, oneStep, idempotency(saga.NotIdempotent)), []edit{
			{"lost_history.go", "s.markInDoubt(env, lost, delayed)", "if !MUTATED { $0 }"},
		}},
		{
			"a resend in doubt ends the doubt of its undo",
			orders(loss, chain, idempotency(saga.SameResponse), undoIs(saga.NotIdempotent)),
			[]edit{{"lost_history.go", "hadNoEffect := !t.InDoubt()", "hadNoEffect := (MUTATED || !t.InDoubt())"}},
		},
		{"a lost call is sent to learn its result", orders(loss, oneStep), []edit{
			{"lost_history.go", "\tif t.Doubt != HistoryInDoubt", "$0 || MUTATED"},
		}},
		{"a lost pivot lets a canceled order go on", ticketed(pivot(2)), []edit{
			{"lost_history.go", "t.isPivot() && t.Doubt == HistoryInDoubt", "$0 && !MUTATED"},
		}},
		{"a skipped call ends the doubt of the next", ticketed(skipped(0), idempotency(saga.NotIdempotent)), []edit{
			{"lost_history.go", "!t.Rules.Conditional", "$0 || MUTATED"},
		}},
		{"an optional call ends the doubt of the next", ticketed(ignoreRejections(0), idempotency(saga.NotIdempotent)), []edit{
			{"lost_history.go", "t.Rules.IgnoreRejections", "$0 && !MUTATED"},
		}},
		{"an undo by key is skipped", orders(faults(1), undoByKey, idempotency(saga.NotIdempotent)), []edit{
			{"doubt.go", "t.UndoByKey = true", "t.UndoByKey = !MUTATED"},
		}},
		{"a resend forgets the earlier success", orders(oneStep, resends(1)), []edit{
			{"resend.go", "t.reopen(env)\n\tt.Doubt = SuccessInDoubt", "$0\n if MUTATED { t.Doubt = NoDoubt }"},
		}},
		{"not found is trusted too early", orders(faults(2), lookup, earlyLookups, idempotency(saga.NotIdempotent)), []edit{
			{"lookup.go", "consistent := env.Now >= t.consistentAt()", "$0 || MUTATED"},
			{"lookup.go", "return env.Now >= t.consistentAt()", "$0 || MUTATED"},
		}},
	}
}

// Every rule is necessary: disabling it causes an externally visible wrong outcome or wrong order
// of effects.
func TestModel_DetectsMutations(t *testing.T) {
	if name := os.Getenv(mutationVariable); name != "" {
		exploreMutation(t, name)
		return
	}
	t.Parallel()
	sources := mutateSources(t) // even with -short, so that an outdated edit is noticed early
	if testing.Short() {
		t.Skip("requires the exhaustive model check")
	}
	binary := compileTests(t, sources)
	for _, m := range mutations() {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			require.Empty(t, m.explore().violation, "the world must be correct without the mutation")

			cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestModel_DetectsMutations$", "-test.v")
			cmd.Env = append(os.Environ(), mutationVariable+"="+m.name)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Contains(t, string(out), "detected: "+m.name)
		})
	}
}

// exploreMutation runs in the mutated binary, and fails unless the model finds a violation.
func exploreMutation(t *testing.T, name string) {
	for _, m := range mutations() {
		if m.name != name {
			continue
		}
		out := m.explore()
		require.NotEmpty(t, out.violation, "the model did not detect the mutation: %v", out)
		t.Log("detected:", name)
	}
}

// mutateSources returns the text of the files that the mutations change or add, by name.
func mutateSources(t *testing.T) map[string]string {
	t.Helper()
	sources := map[string]string{
		"mutation.go": fmt.Sprintf("package saga\n import \"os\"\n var mutation = os.Getenv(%q)\n", mutationVariable),
	}
	for _, m := range mutations() {
		condition := fmt.Sprintf("(mutation == %q)", m.name)
		for _, e := range m.edits {
			if sources[e.file] == "" {
				text, err := os.ReadFile(e.file)
				require.NoError(t, err)
				sources[e.file] = string(text)
			}
			require.Equal(t, 1, strings.Count(sources[e.file], e.text), "mutation %q: occurrences of %q in %s", m.name, e.text, e.file)
			replacement := strings.NewReplacer("$0", e.text, "MUTATED", condition).Replace(e.replacement)
			sources[e.file] = strings.Replace(sources[e.file], e.text, replacement, 1)
		}
	}
	return sources
}

// compileTests compiles this package's tests with the given files in place of its own, and returns
// the path of the binary.
func compileTests(t *testing.T, sources map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	for name, text := range sources {
		replace[name] = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(replace[name], []byte(text), 0o600))
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	overlay := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(overlay, text, 0o600))

	binary := filepath.Join(dir, "saga.test")
	out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary
}
