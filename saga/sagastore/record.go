package sagastore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/saga"
)

// AttemptResult is the result of one attempt.
type AttemptResult struct {
	Claimed
	Worker string
	// SpecHash identifies the destination's version.
	SpecHash string
	Result   saga.Result
	Exchange Exchange
	// Undo is the rendered undo request of a success (G6), nil for none; Result.Revert says why there is none.
	Undo []byte
	// Fault says that the result is the destination's fault, for the breaker of the process.
	Fault bool
	// GivenBack says that the attempt was not made, or was cut off, for a reason within the process, such as shutdown: the step is not charged
	// (G10), and Result does not count. If the request was sent, the step may have happened.
	GivenBack bool
}

// Exchange is the audit record of one attempt.
type Exchange struct {
	Sent   bool
	Status int
	// Header is the reply's header, without credentials, in the destination's own encoding.
	Header []byte
	Body   []byte
	Err    string
	// Started has a monotonic clock reading; it is converted to the database's time when it is stored.
	Started  time.Time
	Duration time.Duration
}

// A reply that settles nothing may come again and again, and be a large page each time. Only that of the first attempt is stored in full.
const maxRepeatedReply = 4 << 10

// Shorten cuts the reply of a repeated attempt that did not succeed.
func (m *AttemptResult) Shorten() {
	body := m.Exchange.Body
	if m.Epoch == 1 || m.Result.Class == saga.ClassSucceeded || len(body) <= maxRepeatedReply {
		return
	}
	note := fmt.Sprintf("the reply of %d bytes, sha256 %x, is stored up to %d bytes", len(body), sha256.Sum256(body), maxRepeatedReply)
	m.Exchange.Body = slices.Clone(body[:maxRepeatedReply]) // to release the rest
	if m.Exchange.Err != "" {
		note = m.Exchange.Err + "; " + note
	}
	m.Exchange.Err = note
}

// Record stores the results of attempts in one transaction: end states, replies, undo requests, the transitions that follow, and their
// events. It returns an error per member: nil, saga.ErrFenced for a result that came too late to count (its exchange is kept), or why its
// aggregate could not be changed. The steps of the members must differ.
func (s *Store) Record(ctx context.Context, members []AttemptResult) ([]error, error) {
	return each(ctx, s, "record", members, recordedClaim, (*unitOfWork).record, nil)
}

func recordedClaim(m *AttemptResult) *Claimed { return &m.Claimed }

// each runs one transition per member in one transaction, and returns an error per member; after, if not nil, follows in the same
// transaction.
func each[T any](
	ctx context.Context, s *Store, name string, members []T, of func(*T) *Claimed, move func(*unitOfWork, *T) error, after func(*unitOfWork),
) ([]error, error) {
	needs := make([]need, len(members))
	for i := range members {
		c := of(&members[i])
		needs[i] = about(c.Aggregate, c.Saga)
	}
	errs := make([]error, len(members))
	err := s.transact(ctx, name, needs, func(u *unitOfWork) error {
		for i := range members {
			c := of(&members[i])
			u.addScope(c.Dest)
			if errs[i] = u.aggs[c.Aggregate].err; errs[i] == nil {
				errs[i] = move(u, &members[i])
			}
		}
		if after != nil {
			after(u)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return errs, nil
}

func (u *unitOfWork) record(m *AttemptResult) error {
	if m.GivenBack {
		return u.giveBack(m)
	}
	l := u.aggs[m.Aggregate]
	u.evidence[stepKey{m.Saga, m.Dest, m.Dir}] = evidence{m.SpecHash, m.Exchange.Status, m.Content, m.Exchange.Body, m.Undo, m.Route}
	t := step(l.agg, m.Saga, m.Dest, m.Dir)
	was := saga.StepState(0)
	if t != nil {
		was = t.State
	}
	err := l.agg.Record(u.env, m.Saga, m.Dest, m.Dir, m.Epoch, m.Result)
	if t == nil {
		return err
	}
	u.keepEnd(m, t, was, err != nil)
	return err
}

// keepEnd stores the exchange. For a do step that has just become SUCCEEDED it also keeps the data from which later steps and its undo are
// rendered.
func (u *unitOfWork) keepEnd(m *AttemptResult, t *saga.Step, was saga.StepState, fenced bool) {
	settled := was != saga.Succeeded && t.State == saga.Succeeded
	u.rows.call(u.env, m, settled, fenced)
	if !settled || m.Dir != saga.Do {
		return
	}
	if !u.isProven(m.Dest, t.SpecVersion) {
		u.proven = append(u.proven, versionKey{m.Dest, t.SpecVersion})
	}
	u.settled[replyKey{m.Saga, m.Dest, t.Since}] = Response{m.Exchange.Status, m.Exchange.Body}
	if m.Result.Revert == saga.RevertPinned && !t.Rules.Tombstones { // these have had theirs since the first attempt
		u.rows.request(m.Saga, t, saga.Undo, m.Route, m.Undo)
	}
}

func step(a *saga.Aggregate, id saga.ID, dest string, dir saga.Direction) *saga.Step {
	if s := a.Find(id); s != nil {
		return s.Step(dest, dir)
	}
	return nil
}

func (r *rows) call(env saga.Env, m *AttemptResult, settled, fenced bool) {
	x := m.Exchange
	started := env.Now
	if !x.Started.IsZero() {
		started = env.Now.Add(-time.Since(x.Started))
	}
	w := r.calls.row(newCall)
	w.uuid(m.Saga)
	w.name(m.Dest)
	w.name(m.Dir.String())
	w.int64(m.Epoch)
	w.int32(int32(m.Attempt)) //nolint:gosec // attempts are bounded
	w.text(m.Worker)
	w.bool(x.Sent)
	w.bool(settled)
	w.bool(fenced)
	w.name(m.Result.Class.String())
	w.int32(int32(x.Status)) //nolint:gosec // three digits
	w.bytes(x.Header)
	w.bytes(x.Body)
	w.text(x.Err)
	w.time(started)
	w.int64(x.Duration.Microseconds())
}

// Minimal returns the result without anything that a database could refuse: no bodies, no free text, no undo request. A success has
// happened, so it must be recorded; its saga parks if it has to be compensated.
func (m AttemptResult) Minimal() AttemptResult {
	note := fmt.Sprintf("stored without its reply: status %d, %d bytes, sha256 %x", m.Exchange.Status, len(m.Exchange.Body), sha256.Sum256(m.Exchange.Body))
	m.Exchange.Body, m.Exchange.Header, m.Exchange.Err = nil, nil, note
	m.Result.Reason, m.Result.Code, m.Result.CodeArg = "", "", ""
	m.Undo = nil
	if m.Result.Revert == saga.RevertPinned {
		m.Result.Revert = saga.RevertBroken
	}
	return m
}

func (u *unitOfWork) giveBack(m *AttemptResult) error {
	err := u.aggs[m.Aggregate].agg.Release(u.env, m.Saga, m.Dest, m.Dir, m.Epoch, m.Exchange.Sent)
	if err == nil && m.Exchange.Sent {
		u.recordUnanswered(m.Claimed, m.Worker, "interrupted by shutdown")
	}
	return err
}

// recordUnanswered stores the exchange of an attempt that ended without an answer.
func (u *unitOfWork) recordUnanswered(c Claimed, worker, why string) {
	u.rows.call(u.env, &AttemptResult{
		Claimed: c, Worker: worker, Result: saga.Result{Class: saga.ClassUnknown}, Exchange: Exchange{Sent: true, Err: why},
	}, false, false)
}
