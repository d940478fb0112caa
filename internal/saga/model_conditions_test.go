//go:build !race

package saga_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// This model has one order, whose stock is reserved before one of two providers charges it. It
// explores every interleaving of that order's calls with deployments, the operators' choices, a
// retry, a cancel and a failover. The providers' ledgers are the truth.

// providerFiles is the verdict about the order of each provider's file in one deployment.
type providerFiles map[string]saga.Verdict

var (
	firstCharges  = providerFiles{"A": saga.VerdictCall, "B": saga.VerdictNoCall}
	secondCharges = providerFiles{"A": saga.VerdictNoCall, "B": saga.VerdictCall}
	haveTypos     = providerFiles{"A": saga.VerdictUnknown, "B": saga.VerdictUnknown}
)

const stockDest = "C"

// deploymentBounds defines the histories to explore.
type deploymentBounds struct {
	// files holds the versions in order. The order is planned with the first.
	files []providerFiles
	// providers lists those in the order's plan.
	providers []string
	rules     saga.Rules
	// delayed makes the providers' calls wait for the deadline.
	delayed bool
	// fails lets one request fail without an effect, cancels lets the order be canceled, and
	// failsOver lets its open calls fall into doubt.
	fails, cancels, failsOver bool
}

// deploymentWorld is a state of the model.
type deploymentWorld struct {
	b   *deploymentBounds
	agg *saga.Aggregate
	now saga.Instant
	// choices has an element for each version that has been deployed.
	choices []saga.ConditionChoice
	// charged lists the providers that hold a charge.
	charged                   []string
	failed, canceled, wasLost bool
	trace                     []string
}

func newDeploymentWorld(b *deploymentBounds) *deploymentWorld {
	w := &deploymentWorld{b: b, agg: &saga.Aggregate{}, now: early, choices: []saga.ConditionChoice{""}}
	w.agg.Policy.Subscribers = map[string][]string{"Event": {"A", "B", stockDest}}
	plan := []saga.Planned{{Dest: stockDest, SpecVersion: 1, Rules: &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: noLimit}}}
	for _, name := range b.providers {
		p := saga.Planned{Dest: name, SpecVersion: 1, Rules: &b.rules}
		if b.delayed {
			p.NotBefore = deadline
		}
		plan = append(plan, p)
	}
	for _, p := range plan {
		w.agg.Ingest(w.env(), saga.Event{ID: eventID(0), Type: "Event", Kind: saga.Create, Version: version(0)}, plan, p.Dest, 0)
	}
	return w
}

func (w *deploymentWorld) env() saga.Env { return saga.Env{Now: w.now} }

func (w *deploymentWorld) order() *saga.Saga { return w.agg.Sagas[0] }

func (w *deploymentWorld) key() string {
	key := fmt.Sprint(w.now, w.choices, len(w.choices), w.charged, w.failed, w.canceled, w.wasLost, w.order().State)
	for _, t := range w.order().Steps {
		key += fmt.Sprint("|", t.State, t.SpecVersion, t.ConditionVersion, t.Code, t.CodeArg, t.Doubt, t.Asleep, t.SentByOperator, t.Epoch > 0)
	}
	return key
}

// successors returns the states after each possible move. A move that changes nothing has one too.
func (w *deploymentWorld) successors(t *testing.T) []*deploymentWorld {
	var next []*deploymentWorld
	move := func(name string, change func(*deploymentWorld)) {
		after := *w
		after.agg = w.agg.Clone()
		after.choices = slices.Clone(w.choices)
		after.charged = slices.Clone(w.charged)
		after.trace = append(slices.Clone(w.trace), name)
		change(&after)
		next = append(next, &after)
	}
	for _, step := range w.order().Steps {
		move("claim "+step.Dest+" "+step.Dir.String(), func(w *deploymentWorld) { w.call(t, step.Dest, step.Dir, saga.OutcomeSucceeded) })
		if w.b.fails && !w.failed {
			move("fail "+step.Dest, func(w *deploymentWorld) { w.call(t, step.Dest, step.Dir, saga.OutcomeNotSent) })
		}
		if w.isRetestable(step) {
			move("retest "+step.Dest, func(w *deploymentWorld) { w.agg.RetestConditions(w.env(), eventID(0), step.Dest) })
		}
		if step.State == saga.Parked && step.Dir == saga.Do {
			move("retry "+step.Dest, func(w *deploymentWorld) { w.retry(step.Dest) })
		}
	}
	if len(w.choices) < len(w.b.files) {
		move("deploy", func(w *deploymentWorld) { w.choices = append(w.choices, "") })
	}
	for i, made := range w.choices {
		for _, choice := range []saga.ConditionChoice{saga.OldConditions, saga.NewConditions} {
			if i > 0 && made == "" {
				move(fmt.Sprint("choose ", choice, " for ", i+1), func(w *deploymentWorld) { w.choices[i] = choice })
			}
		}
	}
	if w.b.cancels && !w.canceled {
		move("cancel", (*deploymentWorld).cancel)
	}
	if w.b.failsOver && !w.wasLost {
		move("fail over", (*deploymentWorld).failOver)
	}
	move("wait", func(w *deploymentWorld) { w.now = overdue.Add(saga.MaxDelay) })
	return next
}

func (w *deploymentWorld) cancel() {
	w.canceled = true
	w.agg.Cancel(w.env(), version(1), "canceled")
	w.agg.StartCompensation(w.env(), eventID(0))
}

func (w *deploymentWorld) failOver() {
	w.wasLost = true
	w.agg.Restore(w.env(), saga.PublishedHistory{Lost: saga.LostPeriod{From: early, Until: w.now}})
}

// isRetestable is the store's rule for releasing a step that has parked with a question.
func (w *deploymentWorld) isRetestable(t *saga.Step) bool {
	q, isAsking := t.ConditionQuestion()
	return isAsking && (w.choices[q.Version-1] != "" || q.Registered != len(w.choices))
}

// retry is an operator's retry, for which the store first pins the step to the latest version.
func (w *deploymentWorld) retry(dest string) {
	if !w.order().Step(dest, saga.Do).InDoubt() {
		w.agg.Upgrade(w.env(), eventID(0), dest, len(w.choices), &w.b.rules)
	}
	_ = w.agg.RetryAndPark(w.env(), eventID(0), dest, saga.Do)
}

// call claims a step as the store does, and records the outcome if there is a request.
func (w *deploymentWorld) call(t *testing.T, dest string, dir saga.Direction, outcome saga.Outcome) {
	step := w.order().Step(dest, dir)
	isCharge := dest != stockDest && dir == saga.Do
	if isCharge && step.DecidingVersion() < len(w.choices) && w.agg.IsAboutToTestConditions(w.env(), w.order(), step) {
		mayClaim := w.agg.FollowConditions(w.env(), eventID(0), dest, w.historyOf(step))
		if !mayClaim {
			return
		}
	}
	epoch, err := w.agg.Claim(w.env(), eventID(0), dest, dir, "worker", w.now+1)
	isEarly := errors.Is(err, saga.ErrEarly)
	if err != nil && !isEarly {
		return
	}
	result := saga.Result{Outcome: outcome, UndoMode: saga.UndoPinned}
	verdict := saga.VerdictCall
	if isCharge {
		verdict = w.b.files[step.SpecVersion-1][dest]
		w.checkVerdict(t, step, verdict)
	}
	switch verdict {
	case saga.VerdictUnknown:
		result = saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed}
	case saga.VerdictNoCall:
		result = saga.Result{Outcome: saga.OutcomeSkipped}
	case saga.VerdictCall:
	}
	switch {
	case isEarly && verdict == saga.VerdictCall:
		w.agg.Sleep(w.env(), eventID(0), dest)
		return
	case isEarly:
		w.agg.RecordUnsent(w.env(), eventID(0), dest, result)
		return
	case result.Outcome == saga.OutcomeNotSent:
		w.failed = true
	case result.Outcome == saga.OutcomeSucceeded && isCharge:
		w.charged = append(w.charged, dest)
	case result.Outcome == saga.OutcomeSucceeded:
		w.charged = slices.DeleteFunc(w.charged, func(name string) bool { return name == dest })
	}
	require.NoError(t, w.agg.Record(w.env(), eventID(0), dest, dir, epoch, result), w.trace)
}

func (w *deploymentWorld) historyOf(t *saga.Step) saga.ConditionHistory {
	h := saga.ConditionHistory{Registered: len(w.choices)}
	for n := t.DecidingVersion(); n <= len(w.choices); n++ {
		h.Versions = append(h.Versions, saga.TestedVersion{
			Dest: t.Dest, Version: n, Rules: &w.b.rules, Verdict: w.b.files[n-1][t.Dest], Choice: w.choices[n-1],
		})
	}
	return h
}

// checkVerdict checks the verdict under which a provider's call is about to be made or skipped.
func (w *deploymentWorld) checkVerdict(t *testing.T, step *saga.Step, verdict saga.Verdict) {
	latest := w.b.files[len(w.choices)-1][step.Dest]
	if w.b.rules.IsNotice() {
		require.Equal(t, latest, verdict, "a notice does not follow the latest version: %s", w)
		return
	}
	if verdict == saga.VerdictUnknown {
		return
	}
	if !slices.Contains(w.choices, saga.NewConditions) {
		require.Equal(t, w.b.files[0][step.Dest], verdict, "the fate of %s has changed without a choice: %s", step.Dest, w)
	}
	lacksProvider := len(w.b.providers) == 1
	if !slices.Contains(w.choices, saga.OldConditions) && !lacksProvider && latest != saga.VerdictUnknown {
		require.Equal(t, latest, verdict, "%s ignores the latest conditions without a choice: %s", step.Dest, w)
	}
}

// check checks the invariants of every state.
func (w *deploymentWorld) check(t *testing.T) {
	s := w.order()
	require.False(t, s.LacksCall(), "a call was given up: %s", w)
	keptItsConditions := !slices.Contains(w.choices, saga.NewConditions) && !w.b.rules.IsNotice()
	lacksProvider := len(w.b.providers) == 1
	if (keptItsConditions || lacksProvider) && s.State == saga.Completed {
		require.Len(t, w.charged, 1, "%s", w)
	}
	if s.State == saga.Compensated {
		require.Empty(t, w.charged, "%s", w)
	}
	for _, step := range s.Steps {
		require.False(t, step.SentByOperator && !slices.Contains(w.trace, "retry "+step.Dest), "%s", w)
		if _, isAsking := step.ConditionQuestion(); isAsking {
			require.NotEmpty(t, s.Attention, "%s", w)
			require.False(t, step.IsNotice(), "%s", w)
		}
	}
}

// checkEnd checks a state that no move changes, in which every deployment has its choice.
func (w *deploymentWorld) checkEnd(t *testing.T) {
	s := w.order()
	isInDoubt := slices.ContainsFunc(s.Steps, (*saga.Step).InDoubt)
	require.True(t, s.State == saga.Completed || s.State == saga.Compensated || isInDoubt && s.Attention != "", "the order is stuck: %s", w)
}

func (w *deploymentWorld) String() string { return strings.Join(w.trace, ", ") + ": " + w.key() }

// exploreDeployments checks every history within b, and returns the charges of the completed orders.
func exploreDeployments(t *testing.T, b deploymentBounds) (endings []string) {
	b.rules.After = []string{stockDest}
	b.rules.Conditional = true
	b.rules.Idempotency = saga.SameResponse
	b.rules.MaxAttempts = noLimit
	queue := []*deploymentWorld{newDeploymentWorld(&b)}
	seen := map[string]bool{}
	for len(queue) > 0 {
		w := queue[0]
		queue = queue[1:]
		w.check(t)
		isEnd := true
		for _, next := range w.successors(t) {
			key := next.key()
			isEnd = isEnd && key == w.key()
			if !seen[key] {
				seen[key] = true
				queue = append(queue, next)
			}
		}
		if isEnd {
			w.checkEnd(t)
		}
		if w.order().State == saga.Completed {
			endings = append(endings, strings.Join(slices.Sorted(slices.Values(w.charged)), ""))
		}
	}
	t.Log(len(seen), "states")
	slices.Sort(endings)
	return slices.Compact(endings)
}

// Unless an operator chooses new conditions, an order is charged exactly once, whatever is deployed
// while it waits. One that lacks a provider is charged once even then.
func TestT2_DeploymentsKeepWaitingCalls(t *testing.T) {
	t.Parallel()
	both := []string{"A", "B"}
	split := []providerFiles{firstCharges, secondCharges}
	rollback := []providerFiles{firstCharges, secondCharges, firstCharges}
	runs := map[string]deploymentBounds{
		"no step at the new provider": {files: split, providers: []string{"A"}, fails: true, cancels: true},
		"a switch":                    {files: split, providers: both, fails: true, cancels: true},
		"a rollback":                  {files: rollback, providers: both, fails: true},
		"a rollback, delayed":         {files: rollback, providers: both, delayed: true, cancels: true},
		"a switch, a failover":        {files: split, providers: both, failsOver: true},
		"a typo in between":           {files: []providerFiles{firstCharges, haveTypos, secondCharges}, providers: both},
		"an edit after a switch":      {files: []providerFiles{firstCharges, secondCharges, secondCharges}, providers: both},
		"three switches":              {files: append(slices.Clone(rollback), secondCharges), providers: both},
		"notices":                     {files: split, providers: both, rules: saga.Rules{UndoNone: true, IgnoreRejections: true}},
	}
	for name, b := range runs {
		t.Run(name, func(t *testing.T) {
			endings := exploreDeployments(t, b)
			require.Contains(t, endings, "A")
			require.Equal(t, len(b.providers) == 2, slices.Contains(endings, "B"), "the new conditions can be chosen")
		})
	}
}

// A shipment has outlived its create, so an operator retries its captures at both providers.
func TestT2_ChoiceDecidesCallsThatMayBeOwed(t *testing.T) {
	t.Parallel()
	env := saga.Env{Now: early}
	rules := &saga.Rules{ParkRejections: true, MaxAttempts: noLimit}
	for dest, want := range map[string]saga.Verdict{"A": saga.VerdictCall, "B": saga.VerdictNoCall} {
		step := &saga.Step{Dest: dest, Dir: saga.Do, State: saga.Ready, SpecVersion: 1, Rules: rules, SentByOperator: true}
		shipment := &saga.Saga{ID: eventID(1), Kind: saga.Change, State: saga.Running, OutlivesCreate: true, Steps: []*saga.Step{step}}
		a := &saga.Aggregate{Sagas: []*saga.Saga{shipment}}
		versions := []saga.TestedVersion{
			{Dest: dest, Version: 1, Rules: rules, Verdict: firstCharges[dest]},
			{Dest: dest, Version: 2, Rules: rules, Verdict: secondCharges[dest], Choice: saga.OldConditions},
		}
		require.True(t, a.FollowConditions(env, shipment.ID, dest, saga.ConditionHistory{Versions: versions, Registered: 2}))
		require.Equal(t, want, versions[step.SpecVersion-1].Verdict, dest)
	}
}
