package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// MissingKeyError reports that this process lacks a key that the installation has used. Nothing was restored, because a later
// run with the key would not revisit what this one stores.
type MissingKeyError struct {
	// KeyID identifies one of the missing keys.
	KeyID string
	// Source is the source to repair, or "" for Ebb's database.
	Source string
	// Takeover is Config.Takeover, which the next command must repeat.
	Takeover string
}

func (e *MissingKeyError) Error() string {
	provide := suggest.Answer{If: "you do", Note: "add it to " + keyring.Env + " for this command and for the monitor, and recover again"}
	giveUp := suggest.AcceptLoss(e.Source).If("it is lost for good, or you have turned encryption off").
		WithNote("Ebb can then neither look up nor undo the calls that used it, and any loss that --dry-run lists is accepted too").
		WithTakeover(e.Takeover)
	return fmt.Sprintf("Ebb's data is encrypted with key %s, which this process lacks; nothing was restored. %s",
		e.KeyID, suggest.Ask("Do you still have that key?", provide, giveUp))
}

// assessEventKey lists it as a loss if the recovery would store events without the key that the services use.
func (r *Recovery) assessEventKey(ctx context.Context, out *Report) error {
	if out.Reason == "" || out.missingKey != nil { // it changes nothing, or asks for a key already
		return nil
	}
	err := r.cfg.Store.Keys.CheckKey(ctx)
	missing, ok := errors.AsType[*keyring.KeyError](err)
	if !ok {
		return err
	}
	out.missingKey = &MissingKeyError{KeyID: missing.ID, Takeover: out.takeover}
	what := "the restored events cannot be encrypted with key " + missing.ID + ", as the newest stored event is"
	now := time.Now() // there is no lost period if the database has kept every commit
	out.Losses = append(out.Losses, Loss{Description: what, From: cmp.Or(out.From, now), To: cmp.Or(out.To, now)})
	return nil
}

// checkEventKey returns a [republish.PendingError] if the repair could hold events without the key that the services use.
// It precedes the list of losses, because the command that accepts those also skips this check.
func (p *streamPlan) checkEventKey(ctx context.Context, d Decisions) error {
	source := p.stream.Report.Source
	if d.AcceptLoss || source == "" || !p.stream.HasTable() {
		return nil
	}
	err := p.cfg.Store.Keys.CheckKey(ctx)
	missing, ok := errors.AsType[*keyring.KeyError](err)
	if !ok {
		return err
	}
	refusal := &MissingKeyError{KeyID: missing.ID, Source: source}
	return republish.PendingError(refusal.Error())
}

// assessKeys lists the lost results that this process cannot decrypt as a loss. Ebb could store them as they are, but not
// derive anything from their responses, such as the identifiers by which callbacks and searches find a call.
func (r *Recovery) assessKeys(out *Report) {
	if out.lost == nil {
		return
	}
	unreadable := 0
	for _, steps := range out.lost.steps {
		for _, step := range steps {
			if missing, ok := errors.AsType[*keyring.KeyError](r.checkDecryptable(step)); ok {
				out.missingKey = &MissingKeyError{KeyID: missing.ID, Takeover: out.takeover}
				unreadable++
			}
		}
	}
	if unreadable > 0 {
		out.addLoss("without the encryption key, the identifiers and error names of " + wording.Quantity(unreadable, "result") +
			" cannot be restored")
	}
}

// checkDecryptable returns the errors of decrypting the bodies of a step event.
func (r *Recovery) checkDecryptable(step sagastore.LostStep) error {
	bodies := [][]byte{step.Request, step.Undo}
	if step.Response != nil {
		bodies = append(bodies, step.Response.Body)
	}
	var errs []error
	for _, body := range bodies {
		_, err := r.cfg.Store.Keys.DecryptBody(body, step.Saga)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
