package consumertest

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/saga"
)

// Contract describes a handler and its external system to [CheckContract].
type Contract struct {
	// File is the path of the handler's destination file. Required.
	File string
	// Register registers the handler with [consumers.Add]. Required.
	//
	// It is called before every call, because a retry can reach another process. Create the handler in it, and the
	// fake outside it.
	Register func(*consumers.Client)
	// Input is an input that the external system accepts. It is encoded with encoding/json. Required.
	Input any
	// OtherInput is the input of another order. Set it if Find or UndoByKey identifies a call by its input.
	OtherInput any
	// Effects reads a number from the external system that every effect of Do and Undo changes, such as a balance,
	// a stock level, or the count of charges and refunds. Without it, no duplicate can be detected, so leave it
	// unset only if Do just reads. In that case, the file must have "undo: none", and neither pivot nor find.
	//
	// A count of open charges is a poor choice, because a second refund would not change it.
	Effects func() (int, error)
	// Complete makes the pending Do or Undo with an idempotency key succeed in the external system. It is required
	// only if a call would otherwise stay pending.
	Complete func(idempotencyKey string) error
}

// CheckContract calls a handler as Ebb does after a lost response, and watches the external system. It needs no
// database. It checks the wiring of the destination file, and each claim that the file makes:
//
//   - idempotent: a second Do with the same key has no effect, and returns the same output. With find and without
//     same_response, it may be rejected instead. The same holds for Undo, unless undo.idempotent is false.
//   - find: Find returns ErrNotFound before Do and for another key, and the result of Do afterward. It has no effect.
//     With undo.find, FindUndo must likewise tell whether Undo has run, and return its output if it has one.
//   - poll: Poll reports the success of a pending call. With Complete, it reports ErrPending before that.
//   - undo.by_key: UndoByKey succeeds without a Do, and a Do that arrives later has no effect.
//
// If Effects is set, Do and Undo must each have an effect. After Undo, a Do with a new key must have one again or be
// rejected, because a redo relies on that.
//
// The error describes the first violation. Effects must be visible as soon as a call returns, since CheckContract does
// not wait for find.consistency_delay.
func CheckContract(ctx context.Context, c Contract) error {
	if c.File == "" || c.Register == nil || c.Input == nil {
		return errors.New("consumertest: File, Register and Input are required")
	}
	if c.OtherInput == nil {
		c.OtherInput = c.Input
	}
	trackInTestCache(c.File)
	file, err := dryrun.ReadSpec(c.File)
	if err != nil {
		return err
	}
	if !file.Handler {
		return fmt.Errorf("consumertest: %s must have `handler: go`", c.File)
	}
	mayOnlyRead := file.Rules.UndoNone && !file.Rules.Pivot && !file.Rules.Lookup
	if c.Effects == nil && !mayOnlyRead {
		return fmt.Errorf("consumertest: Effects is required, because %s has an undo, pivot or find; a Do that only reads needs none", c.File)
	}
	err = resolveAggregate(file)
	if err != nil {
		return err
	}
	k := checker{Contract: c, file: file}
	handler, err := k.newHandler()
	if err != nil {
		return err
	}
	if err := handler.CheckFile(file); err != nil {
		return err
	}
	if err := k.run(ctx); err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
	}
	return nil
}

// resolveAggregate gives a file that omits its aggregate the only source of its project.
func resolveAggregate(file *config.Spec) error {
	if file.Aggregate != "" {
		return nil
	}
	known, err := apply.ReadSources(apply.Dir{Path: filepath.Join(filepath.Dir(file.File), "..", apply.SourceDir), Optional: true})
	if err != nil {
		return err
	}
	return destinations.ResolveAggregates([]*config.Spec{file}, known, nil)
}

// checker checks a Contract. All of its check methods call the handler.
type checker struct {
	Contract
	file *config.Spec
}

func (k checker) run(ctx context.Context) error {
	do, err := k.newDo(k.Input)
	if err != nil {
		return err
	}
	other, err := k.newDo(k.OtherInput)
	if err != nil {
		return err
	}
	done, err := k.checkRequest(ctx, do)
	if _, ok := errors.AsType[noEffectError](err); ok {
		return fmt.Errorf("%w; if Do only reads, leave Contract.Effects unset, and give the file `undo: none`", err)
	}
	if err != nil {
		return err
	}
	if err := k.checkFind(ctx, other, "for another key", notFound); err != nil {
		return fmt.Errorf("%w; if it searches by the input, set Contract.OtherInput", err)
	}
	if k.file.Rules.UndoNone {
		return nil
	}
	if _, err := k.checkRequest(ctx, k.newUndo(do, done.Output)); err != nil {
		return err
	}
	if k.file.Rules.UndoByKey {
		return k.checkUndoBeforeDo(ctx, other)
	}
	return k.checkRedo(ctx, do.withNewKey())
}

// noEffectError reports a success that did not change Contract.Effects.
type noEffectError struct {
	method  string
	effects int
}

func (e noEffectError) Error() string {
	return fmt.Sprintf("%s succeeded, but Effects is still %d", e.method, e.effects)
}

// checkRequest takes a Do or an Undo from its first attempt to its success, and returns that success.
func (k checker) checkRequest(ctx context.Context, r request) (observation, error) {
	if err := k.checkFind(ctx, r, "before "+r.name(send), notFound); err != nil {
		return observation{}, err
	}
	first, err := k.invoke(ctx, send, r)
	if err != nil {
		return observation{}, err
	}
	return k.checkSent(ctx, r, first)
}

// checkSent is the part of checkRequest that follows the first attempt.
func (k checker) checkSent(ctx context.Context, r request, first observation) (done observation, err error) {
	done = first
	if first.Outcome == saga.OutcomePending {
		done, err = k.checkPending(ctx, r, first)
		if err != nil {
			return done, err
		}
	}
	if done.Outcome != saga.OutcomeSucceeded || done.Reason != "" {
		return done, fmt.Errorf("%s must succeed, but returned %s", done.method, done)
	}
	if k.Effects != nil && done.after == first.before {
		return done, noEffectError{method: first.method, effects: done.after}
	}
	if err := k.checkRetry(ctx, r, first, done); err != nil {
		return done, err
	}
	return done, k.checkFind(ctx, r, "after "+first.method, done)
}

// checkPending checks a request while it is pending, completes it, and returns its result.
func (k checker) checkPending(ctx context.Context, r request, pending observation) (observation, error) {
	if !r.declared.MayBePending() {
		return pending, fmt.Errorf("%s is pending, but the file has no poll, callback or find for it", pending.method)
	}
	r.Pending = pending.Output
	if k.Complete != nil { // otherwise, the request may succeed at any moment
		if err := k.checkStaysPending(ctx, r, pending); err != nil {
			return pending, err
		}
		if err := k.Complete(r.Key); err != nil {
			return pending, fmt.Errorf("call Contract.Complete: %w", err)
		}
	}
	result, err := k.askForResult(ctx, r)
	if err != nil {
		return pending, err
	}
	if result.Outcome == saga.OutcomePending {
		return pending, fmt.Errorf("%s is still pending; make it succeed in Contract.Complete", pending.method)
	}
	return result, nil
}

func (k checker) checkStaysPending(ctx context.Context, r request, pending observation) error {
	if err := k.checkRetry(ctx, r, pending, pending); err != nil {
		return err
	}
	when := "while " + pending.method + " is pending"
	if err := k.checkFind(ctx, r, when, pending); err != nil {
		return err
	}
	if r.declared.Poll == nil {
		return nil
	}
	pending.Output = nil // a poll need not repeat it
	return k.checkQuery(ctx, poll, r, when, pending)
}

// askForResult returns the result of a request that was pending.
func (k checker) askForResult(ctx context.Context, r request) (observation, error) {
	switch {
	case r.declared.Poll != nil:
		return k.invoke(ctx, poll, r)
	case r.declared.Lookup != nil:
		return k.invoke(ctx, find, r)
	}
	// Only a webhook has the result, so the pending output stands in for it.
	var assumed observation
	assumed.Outcome = saga.OutcomeSucceeded
	assumed.Output = r.Pending
	assumed.isAssumed = true
	var err error
	assumed.after, err = k.readEffects()
	return assumed, err
}

// checkRetry repeats a request if the file allows that. It must return its first result or its latest.
func (k checker) checkRetry(ctx context.Context, r request, first, latest observation) error {
	idempotency := k.file.Rules.KeyPolicy(r.dir).Idempotency
	if idempotency == saga.NotIdempotent {
		return nil
	}
	got, err := k.invoke(ctx, send, r)
	if err != nil {
		return err
	}
	if got.after != got.before {
		return fmt.Errorf("%s is not idempotent: a second call with the same key changed Effects from %d to %d",
			got.method, got.before, got.after)
	}
	// After a rejected retry, only a lookup spares an operator from resolving the step.
	isRefusedDuplicate := got.Outcome == saga.OutcomeRejected && idempotency != saga.SameResponse && r.declared.Lookup != nil
	if !isRefusedDuplicate && !got.matches(first) && !got.matches(latest) {
		return fmt.Errorf("%s is not idempotent: a second call with the same key returned %s, want %s", got.method, got, latest)
	}
	return nil
}

// checkFind looks a request up, if the file declares that.
func (k checker) checkFind(ctx context.Context, r request, when string, want observation) error {
	if r.declared.Lookup == nil {
		return nil
	}
	return k.checkQuery(ctx, find, r, when, want)
}

func (k checker) checkQuery(ctx context.Context, p purpose, r request, when string, want observation) error {
	got, err := k.invoke(ctx, p, r)
	if err != nil {
		return err
	}
	if got.after != got.before {
		return fmt.Errorf("%s must have no effect, but changed Effects from %d to %d", got.method, got.before, got.after)
	}
	if !got.matches(want) {
		return fmt.Errorf("%s returned %s %s, want %s", got.method, got, when, want)
	}
	return nil
}

// checkRedo makes an undone call again under a new key. It detects a handler that deduplicates by the order instead.
func (k checker) checkRedo(ctx context.Context, do request) error {
	first, err := k.invoke(ctx, send, do)
	if err != nil {
		return err
	}
	if first.Outcome == saga.OutcomeRejected && first.after == first.before {
		return nil
	}
	done, err := k.checkSent(ctx, do, first)
	if err == nil {
		_, err = k.checkRequest(ctx, k.newUndo(do, done.Output))
	}
	if err != nil {
		return fmt.Errorf("with a new key for an order that was undone: %w", err)
	}
	return nil
}

// checkUndoBeforeDo lets UndoByKey overtake its Do.
func (k checker) checkUndoBeforeDo(ctx context.Context, do request) error {
	undone, err := k.invoke(ctx, send, k.newUndo(do, nil))
	if err != nil {
		return err
	}
	if undone.Outcome != saga.OutcomeSucceeded && undone.Outcome != saga.OutcomePending {
		return fmt.Errorf("%s must succeed if there is nothing to undo, but returned %s", undone.method, undone)
	}
	late, err := k.invoke(ctx, send, do)
	if err != nil {
		return err
	}
	if late.after != late.before {
		return fmt.Errorf("a Do that arrived after %s changed Effects from %d to %d", undone.method, late.before, late.after)
	}
	return nil
}
