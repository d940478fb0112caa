package saga_test

import (
	"encoding/binary"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// encode appends the world's canonical encoding, which consists of its store ID and the environment
// state.
func (w *world) encode(out []byte) []byte {
	out = binary.LittleEndian.AppendUint32(out, w.at.id)
	out = append(out,
		w.faults|w.parks<<3|w.retries<<5|bit(w.canceled, 7),
		w.throttles|w.outages<<3|bit(w.overdue, 6)|bit(w.paused, 7),
		w.resolutions|w.compensations<<4|w.putOnHold<<6|bit(w.onHold, 7))
	if w.b.losses > 0 {
		out = binary.LittleEndian.AppendUint32(append(out, w.loss|w.lostEvents<<2), w.backup)
	}
	if w.b.resends+w.b.redos > 0 {
		out = binary.LittleEndian.AppendUint16(append(out, w.resends|w.redos<<4), w.kept)
	}
	if w.b.rotates {
		out = binary.LittleEndian.AppendUint32(append(out, bit(w.rotated, 0)), w.orphaned)
	}
	if w.b.unmatched > 0 {
		out = w.encodeUnmatched(out)
	}
	for e := range w.b.plans {
		out = append(out, w.reads(e)|w.msg[e]<<4|bit(w.compensated[e], 6))
		for _, d := range w.b.plans[e] {
			out = w.encodePart(out, e, d)
		}
	}
	return out
}

// reads returns a bitmask of the destinations that have consumed event e.
func (w *world) reads(e int) byte {
	var out byte
	for d, read := range w.read[e] {
		out |= bit(read, d)
	}
	return out
}

func (w *world) encodePart(out []byte, e, d int) []byte {
	out = append(out, w.effect[e][d]|w.did[e][d]<<2|w.undid[e][d]<<4|bit(w.declined[e][d], 5)|
		bit(w.skipped[e][d][do], 6)|bit(w.skipped[e][d][undo], 7))
	for dir := range directions {
		c := w.calls[e][d][dir]
		out = append(out, byte(max(c[0], c[1]))|byte(min(c[0], c[1]))<<4)
	}
	return append(out, w.net[e][d][do]|w.net[e][d][undo]<<4, byte(w.exemptions[e][d]), byte(w.exemptions[e][d]>>8))
}

func bit(set bool, bit int) byte {
	if set {
		return 1 << bit
	}
	return 0
}

// decode sets w from its encoding.
func (w *world) decode(in []byte) {
	w.environment = environment{now: early}
	w.enter(w.visited.all[binary.LittleEndian.Uint32(in)])
	in = in[4:]
	w.faults = in[0] & 7
	w.parks = in[0] >> 3 & 3
	w.retries = in[0] >> 5 & 3
	w.canceled = in[0]>>7 != 0
	w.throttles = in[1] & 7
	w.outages = in[1] >> 3 & 7
	w.overdue = in[1]>>6&1 != 0
	w.paused = in[1]>>7 != 0
	w.resolutions = in[2] & 15
	w.compensations = in[2] >> 4 & 3
	w.putOnHold = in[2] >> 6 & 1
	w.onHold = in[2]>>7 != 0
	if w.overdue {
		w.now = overdue
	}
	in = in[3:]
	if w.b.losses > 0 {
		w.loss = in[0] & 3
		w.lostEvents = in[0] >> 2
		w.backup = binary.LittleEndian.Uint32(in[1:])
		in = in[5:]
	}
	if w.b.resends+w.b.redos > 0 {
		w.kept = binary.LittleEndian.Uint16(in[1:])
		w.resends = in[0] & 15
		w.redos = in[0] >> 4
		in = in[3:]
	}
	if w.b.rotates {
		w.rotated = in[0] != 0
		w.orphaned = binary.LittleEndian.Uint32(in[1:])
		in = in[5:]
	}
	if w.b.unmatched > 0 {
		in = w.decodeUnmatched(in)
	}
	for e := range w.b.plans {
		for d := range w.read[e] {
			w.read[e][d] = in[0]>>d&1 != 0
		}
		w.msg[e] = in[0] >> 4 & 3
		w.compensated[e] = in[0]>>6&1 != 0
		in = in[1:]
		for _, d := range w.b.plans[e] {
			w.decodePart(in, e, d)
			in = in[6:]
		}
	}
}

func (w *world) decodePart(in []byte, e, d int) {
	w.effect[e][d] = in[0] & 3
	w.did[e][d] = in[0] >> 2 & 3
	w.undid[e][d] = in[0] >> 4 & 1
	w.declined[e][d] = in[0]>>5&1 != 0
	w.skipped[e][d] = [2]bool{in[0]>>6&1 != 0, in[0]>>7 != 0}
	for dir := range directions {
		w.calls[e][d][dir] = [2]call{call(in[1+dir] & 15), call(in[1+dir] >> 4)}
		w.net[e][d][dir] = in[3] >> (4 * dir) & 15
	}
	w.exemptions[e][d] = binary.LittleEndian.Uint16(in[4:])
}

// Flags in the step encoding. The low four bits of the first byte hold the state.
const (
	flagSuperseded = 1 << 5
	flagOutage     = 1 << 6

	flagClaimed   = 1
	flagLookingUp = 1 << 1
	flagParks     = 1 << 2
	flagConflict  = 1 << 3
	flagUndoable  = 1 << 4
)

// stepSize is the length of a step's encoding.
const stepSize = 7

// codes lists the reason codes that affect transitions.
var codes = []saga.ReasonCode{
	saga.ReasonUnsafeToResend, // stands for all codes of a step that awaits confirmation
	saga.ReasonRejected, saga.ReasonHeld, saga.ReasonUnmatched, saga.ReasonRepeated, saga.ReasonExtraCreate, saga.ReasonUncompared,
	saga.ReasonCreateCompensated, saga.ReasonDependencyGivenUp, saga.ReasonRetriesExhausted, saga.ReasonHistoryLost,
	saga.ReasonLaterCalls, saga.ReasonWrittenDuringRedo, saga.ReasonAfterPartialUndo, saga.ReasonMayBeRepaid,
}

// encodeCode returns the 1-based index of the step's code in codes, or 0 if it has no effect within
// the bounds.
func (w *world) encodeCode(t *saga.Step) byte {
	if t.AwaitsConfirmation() {
		return byte(slices.Index(codes, saga.ReasonUnsafeToResend) + 1)
	}
	if t.Code == saga.ReasonUnsafeToResend {
		return 0
	}
	return byte(slices.Index(codes, t.Code) + 1)
}

// Flags in the encoding of what has been decided about a step.
const (
	flagSetAside = 1 << iota
	flagGivenUp
	flagEffectRemains
	flagSentAnyway
	flagUndoneByRedo
	flagCompletedManually
	flagLeftPending
	flagEffectCertain
)

// encodeDecisions omits what has no effect within the bounds.
func (w *world) encodeDecisions(t *saga.Step) byte {
	return bit(t.SetAside, 0) | bit(t.GivenUp, 1) | bit(t.EffectRemains, 2) | bit(t.SentAnyway && t.Epoch == 0, 3) |
		bit(t.UndoneByRedo, 4) | bit(t.CompletedManually && (w.b.reversals || w.b.moves), 5) | bit(t.LeftRequest, 6) |
		bit(t.EffectCertain && w.b.spansEvents, 7)
}

func decodeDecisions(in byte, t *saga.Step) {
	t.SetAside = in&flagSetAside != 0
	t.GivenUp = in&flagGivenUp != 0
	t.EffectRemains = in&flagEffectRemains != 0
	t.SentAnyway = in&flagSentAnyway != 0
	t.UndoneByRedo = in&flagUndoneByRedo != 0
	t.CompletedManually = in&flagCompletedManually != 0
	t.LeftRequest = in&flagLeftPending != 0
	t.EffectCertain = in&flagEffectCertain != 0
}

// flagUndoByKey encodes ABANDONED with UndoByKey set.
const flagUndoByKey = 11

// encodeStore appends the aggregate's canonical encoding. Epochs are reduced to a claimed bit and
// sequence numbers to ranks. Strings, attempts and times are omitted because they affect no
// transition within the bounds of an exhaustive run.
func (w *world) encodeStore(out []byte) []byte {
	cancelFlags := bit(w.agg.CancelLimit != 0, 0)
	for _, s := range w.agg.Sagas {
		cancelFlags |= bit(s.CanceledBeforePivotDue, 1) << eventIndex(s)
	}
	out = append(out, cancelFlags)
	for e := range w.b.plans {
		s := w.saga(e)
		if s == nil {
			s = &saga.Saga{}
		}
		out = append(out,
			byte(s.State)|bit(s.CancelLimit != 0, 3)|bit(s.Attention != "", 4)|bit(s.PendingDecision != "", 5)|
				bit(s.PivotCancelLimit != 0, 6)|bit(s.OutlivesCreate, 7),
			bit(s.Cause != "", 0)|bit(s.LostUntil != 0, 1)|bit(s.Kind == saga.ExtraCreate, 2)|bit(s.TimedOut, 3)|bit(s.Kind == saga.Repeat, 4)|
				bit(s.LostUntil == overdue, 5)|bit(s.CanceledByOperator, 6)|bit(s.PivotCancelByOperator, 7),
			bit(s.FailedWithCreate && slices.ContainsFunc(w.b.plans[e], w.isOwed), 0)) // no rule reads it for other sagas
		for _, d := range w.b.plans[e] {
			for dir := range directions {
				out = w.encodeStep(out, stepOf(s, d, dir))
			}
		}
	}
	return out
}

func (w *world) encodeStep(out []byte, t *saga.Step) []byte {
	if t == nil {
		return append(out, make([]byte, stepSize)...)
	}
	bits := byte(t.State)
	if t.UndoByKey {
		bits = flagUndoByKey
	}
	if t.Superseded {
		bits |= flagSuperseded
	}
	if t.Outage {
		bits |= flagOutage
	}
	flags := bit(t.Epoch > 0, 0) | bit(t.LookingUp, 1) | bit(t.SentByOperator, 2) | bit(t.Conflict == saga.ConflictOpen, 3) |
		bit(t.UndoMode != 0, 4)
	if w.b.losses > 0 {
		flags |= byte((t.Since+generation-1)/generation) << 5
	}
	result := w.rank(t.Seq) | byte(t.Response.Kind)<<5
	return append(out, bits, flags, result, w.encodeCode(t), w.encodeDoubt(t), w.encodeTimes(t), w.encodeDecisions(t))
}

// generation is the distance between canonical values of Step.Since. Rounding up to a multiple of
// it keeps the values of a backup and of a later store comparable.
const generation = 8

// rank returns the 1-based rank of seq in the completion order, or 0 if seq is 0.
func (w *world) rank(seq int64) byte {
	if seq == 0 {
		return 0
	}
	n := byte(1)
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			if t.Seq > 0 && t.Seq < seq && (t.Dir == saga.Do || s.Step(t.Dest, saga.Do).Seq != t.Seq) {
				n++
			}
		}
	}
	return n
}

// decodeJournal decodes the output of encodeStore.
func (w *world) decodeJournal(in string) (sagas []*saga.Saga, cancelMarker int64) {
	cancelFlags := in[0]
	if cancelFlags&1 != 0 {
		cancelMarker = w.b.cancel
	}
	in = in[1:]
	for e := range w.b.plans {
		s := &saga.Saga{ID: eventID(e), EventType: eventType(e), Kind: w.b.kinds[e], Version: version(e), State: saga.State(in[0] & 7)}
		if in[0]>>3&1 != 0 {
			s.CancelLimit = w.b.cancel
		}
		if in[0]>>4&1 != 0 {
			s.Attention = "set"
		}
		if in[0]>>5&1 != 0 {
			s.PendingDecision = "set"
		}
		if in[0]>>6&1 != 0 {
			s.PivotCancelLimit = w.b.cancel
		}
		if in[1]&1 != 0 {
			s.Cause = "set"
		}
		if in[1]>>1&1 != 0 {
			s.LostFrom = early
			s.LostUntil = early
		}
		if in[1]>>5&1 != 0 {
			s.LostUntil = overdue
		}
		if in[1]>>2&1 != 0 {
			s.Kind = saga.ExtraCreate
		}
		if in[1]>>4&1 != 0 {
			s.Kind = saga.Repeat
		}
		s.OutlivesCreate = in[0]>>7 != 0
		s.TimedOut = in[1]>>3&1 != 0
		s.CanceledByOperator = in[1]>>6&1 != 0
		s.PivotCancelByOperator = in[1]>>7 != 0
		s.CanceledBeforePivotDue = cancelFlags>>(1+e)&1 != 0
		s.FailedWithCreate = in[2] != 0
		in = in[3:]
		steps := make([]saga.Step, 0, 2*len(w.b.plans[e]))
		s.Steps = make([]*saga.Step, 0, cap(steps))
		for dir := range directions {
			for i, d := range w.b.plans[e] {
				if of := in[stepSize*(2*i+dir):]; of[0] != 0 {
					steps = append(steps, w.decodeStep(of, e, d, directions[dir]))
					s.Steps = append(s.Steps, &steps[len(steps)-1])
				}
			}
		}
		in = in[2*stepSize*len(w.b.plans[e]):]
		if s.State != 0 {
			sagas = append(sagas, s)
		}
	}
	return sagas, cancelMarker
}

func (w *world) decodeStep(in string, e, d int, dir saga.Direction) saga.Step {
	bits := in[0]
	t := saga.Step{
		Dest: destNames[d], Dir: dir, State: saga.StepState(bits & 15),
		Superseded: bits&flagSuperseded != 0, Outage: bits&flagOutage != 0,
		LookingUp: in[1]&flagLookingUp != 0, SentByOperator: in[1]&flagParks != 0, Conflict: saga.Conflict(in[1] & flagConflict / flagConflict),
		Seq: int64(in[2] & 31), Response: saga.StoredResponse{Kind: saga.ResponseKind(in[2] >> 5)}, SpecVersion: 1, Rules: &w.rules[d],
	}
	if t.State == flagUndoByKey {
		t.State = saga.Abandoned
		t.UndoByKey = true
	}
	if dir == saga.Do && in[1]&flagUndoable != 0 {
		t.UndoMode = w.undoMode(e, d)
	}
	t.Since = int64(in[1]>>5) * generation
	if in[1]&flagClaimed != 0 {
		t.Epoch = t.Since + 2
		t.Attempt = 1
		t.FirstAttempt = early
		t.FirstSent = early
	}
	w.decodeDoubt(in[4], &t)
	if t.InDoubt() {
		t.FirstSent = early
	}
	if in[3] != 0 {
		t.Code = codes[in[3]-1]
	}
	decodeDecisions(in[6], &t)
	switch t.State {
	case saga.Expected:
		t.ExpectBy = deadline
	case saga.Ready, saga.Resolving:
		t.Due = early
	case saga.Calling:
		t.Lease = early
	}
	decodeTimes(in[5], &t)
	return t
}
