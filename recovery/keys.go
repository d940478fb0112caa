package recovery

import (
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/store/sagastore"
)

// MissingKeyError reports that Kafka has results which this process cannot decrypt. Nothing was restored, because a later
// run with the key would not revisit those results.
type MissingKeyError struct {
	// KeyID identifies one of the missing keys.
	KeyID string
	// Takeover is Config.Takeover, which the next command must repeat.
	Takeover bool
}

func (e *MissingKeyError) Error() string {
	provide := suggest.Answer{If: "you do", Note: "add it to " + keyring.Env + " for this command and for the monitor, and recover again"}
	accept := repeatTakeover(suggest.AcceptLoss(""), e.Takeover)
	giveUp := accept.If("it is lost for good").WithNote("Ebb can then neither look up nor undo those calls")
	return fmt.Sprintf("Kafka has results that are encrypted with key %s, which this process lacks; nothing was restored. %s",
		e.KeyID, suggest.Ask("Do you still have that key?", provide, giveUp))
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
		_, err := r.cfg.Store.DecryptBody(body, step.Saga)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
