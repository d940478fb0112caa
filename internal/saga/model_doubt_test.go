package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// credentials lists the values of Step.Credential in a world whose credential rotates.
var credentials = []string{"", "old", "new"}

// changedCredential encodes Step.CredentialChanged, after which Step.Credential no longer matters.
const changedCredential = 3

// credential returns the fingerprint of the current credential.
func (w *world) credential() string {
	switch {
	case !w.b.rotates:
		return ""
	case w.rotated:
		return "new"
	}
	return "old"
}

// keyBit returns a step's bit in environment.orphaned.
func keyBit(e, d, dir int) uint32 { return 1 << (2*(e*maxDests+d) + dir) }

// rotate changes the credential, so that the API no longer recognizes the keys that it has seen.
func (w *world) rotate() {
	w.rotated = true
	for e, plan := range w.b.plans {
		for _, d := range plan {
			if w.effect[e][d] == applied {
				w.orphaned |= keyBit(e, d, do)
			}
			if w.undid[e][d] > 0 {
				w.orphaned |= keyBit(e, d, undo)
			}
		}
	}
}

// resultUnknown reports whether Ebb has stopped trying to learn the result of a do step, whose request
// may therefore arrive at any time.
func (w *world) resultUnknown(e, d int) bool {
	t := w.step(e, d, do)
	return t != nil && t.ResultUnknown()
}

// checkDoubt checks that a step in doubt requires an operator only if its result matters, and that it
// is abandoned only if it does not.
func (w *world) checkDoubt(s *saga.Saga, t *saga.Step) {
	ignored := t.Rules.IgnoreRejections && !t.Rules.Pivot
	compensated := s.State.BeingCompensated() || s.State == saga.Compensated
	matters := t.Dir == saga.Undo || !t.Rules.UndoNone || !ignored && !compensated
	switch me := (undoUnit{eventIndex(s), destIndex(t.Dest)}); {
	case t.State == saga.Parked && t.Code == saga.ReasonRetriesExhausted && isNotice(t):
		w.violate("T6: notice %s needs an operator", me)
	case !t.InDoubt():
	case t.State.Terminal() && matters:
		w.violate("G3: %s %s is %s and in doubt", me, t.Dir, t.State)
	case t.State == saga.Parked && !matters:
		w.violate("G9: %s is parked for a result that the saga does not need", me)
	}
}

// encodeDoubt returns the byte that encodes a step's credential, expired leases, doubt and abort.
func (w *world) encodeDoubt(t *saga.Step) byte {
	if t.State.Terminal() && (t.State != saga.Succeeded || w.b.resends == 0 || !w.b.rotates) {
		return byte(t.Doubt) << 3
	}
	countsLeases := w.b.crashLoop || t.Rules.MaxAttempts != noLimit
	credential := byte(slices.Index(credentials, t.Credential))
	if t.CredentialChanged {
		credential = changedCredential
	}
	return credential | bit(countsLeases && t.ExpiredLeases > 0, 2) | byte(t.Doubt)<<3 | byte(t.Abort)<<6
}

func (w *world) decodeDoubt(in byte, t *saga.Step) {
	if in&3 == changedCredential {
		t.Credential = "old"
		t.CredentialChanged = true
	} else {
		t.Credential = credentials[in&3]
	}
	t.Abort = saga.Abort(in >> 6)
	t.Doubt = saga.Doubt(in >> 3 & 7)
	switch {
	case in>>2&1 == 0:
	case w.b.crashLoop:
		t.ExpiredLeases = saga.MaxExpiredLeases - 1
	default:
		t.ExpiredLeases = 1
	}
}
