package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

type destinationCmd struct {
	List   destinationListCmd   `cmd:"" help:"List the registered destinations and their state."`
	Show   destinationShowCmd   `cmd:"" help:"Show a destination's state, why its steps are waiting, and its registered file."`
	Add    destinationAddCmd    `cmd:"" help:"Write a ready-made destination file and its test cases."`
	Pause  destinationPauseCmd  `cmd:"" help:"Stop sending calls from all processes, and let in-flight calls finish."`
	Resume destinationResumeCmd `cmd:"" help:"Resume sending calls to a paused destination."`

	Conditions destinationConditionsCmd `cmd:"" help:"Show the conditions that a deployment has changed, or choose those for its waiting calls."`

	DismissWebhook destinationDismissWebhookCmd `cmd:"" help:"Keep the result of a finished call whose webhook Ebb cannot check."`
}

// destinationArg selects a registered destination.
type destinationArg struct {
	Name string `arg:"" help:"Destination name."`
	dbFlags
}

type destinationPauseCmd struct {
	destinationArg
	For     *time.Duration `help:"Resume automatically after this duration." placeholder:"DURATION"`
	Shorten bool           `help:"Replace a pause that would end later. Otherwise, that pause stays and the command fails."`
	Reason  string         `help:"Reason to record in the audit log." required:"" placeholder:"TEXT"`
}

func (destinationPauseCmd) Help() string {
	return `Examples:

  ebb destination pause billing --reason "duplicate charges since the last gateway release"
  ebb destination pause billing --for 2h --reason "gateway maintenance"`
}

func (c *destinationPauseCmd) Run(e *env) error {
	var duration time.Duration
	message := "is paused; its calls will wait until it is resumed"
	if c.For != nil {
		duration = *c.For
		if duration <= 0 {
			return cmderr.Usage(errors.New("--for must be positive; omit it to pause the destination until it is resumed"))
		}
		message = "is paused; its calls will wait for " + wording.Duration(duration)
	}
	return c.change(e, "pause", message, func(operator *sagastore.Operator) error {
		if c.Shorten {
			return operator.ShortenPause(e.ctx, c.Name, duration, e.auditInfo(c.Reason))
		}
		err := operator.Pause(e.ctx, c.Name, duration, e.auditInfo(c.Reason))
		if errors.Is(err, sagastore.ErrLongerPause) {
			return fmt.Errorf("%w; if you mean that, add --shorten", err)
		}
		return err
	})
}

type destinationDismissWebhookCmd struct {
	Name   string `arg:"" help:"Destination name."`
	ID     string `arg:"" help:"The vendor's ID, as ebb status prints it."`
	Reason string `help:"Reason to record in the audit log." required:"" placeholder:"TEXT"`
	connFlags
}

func (destinationDismissWebhookCmd) Help() string {
	return `Check the call at the API first. If it has failed, add its state to the poll's rules instead, and Ebb opens a conflict.
The undos and refunds that have waited for the check are sent.

Example:

  ebb destination dismiss-webhook billing re_81 --reason "the refund has arrived"`
}

func (c *destinationDismissWebhookCmd) Run(e *env) error {
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	change := destinationChange{c.Name, "dismiss-webhook"}
	return change.apply(e, s.Store, "is no longer polled for this webhook", func(operator *sagastore.Operator) error {
		return operator.DismissWebhook(e.ctx, c.Name, c.ID, e.auditInfo(c.Reason))
	})
}

type destinationResumeCmd struct {
	destinationArg
	Reason string `help:"Reason to record in the audit log." required:"" placeholder:"TEXT"`
}

func (destinationResumeCmd) Help() string {
	return `Example:

  ebb destination resume billing --reason "gateway release rolled back"`
}

func (c *destinationResumeCmd) Run(e *env) error {
	return c.change(e, "resume", "is resumed", func(operator *sagastore.Operator) error {
		return operator.Resume(e.ctx, c.Name, e.auditInfo(c.Reason))
	})
}

// destinationChange is the output of pause, resume and dismiss-webhook.
type destinationChange struct {
	Destination string `json:"destination"`
	Action      string `json:"action"`
}

func (c *destinationArg) change(e *env, action, message string, do func(*sagastore.Operator) error) error {
	r, err := e.openReader(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	return destinationChange{c.Name, action}.apply(e, r.Store, message, do)
}

// apply calls do if the destination exists, and prints the change.
func (c destinationChange) apply(e *env, store *sagastore.Store, message string, do func(*sagastore.Operator) error) error {
	if err := inspect.CheckDestination(e.ctx, store, c.Destination); err != nil {
		return err
	}
	if err := do(store.Operator); err != nil {
		return fmt.Errorf("%s %s: %w", c.Action, c.Destination, err)
	}
	return printOne(e, c, func(w io.Writer, m destinationChange) {
		fmt.Fprintf(w, "%s %s\n", m.Destination, message)
	})
}
