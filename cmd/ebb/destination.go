package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/saga/sagastore"
)

type destinationCmd struct {
	Action string `arg:"" help:"pause: stop sending calls from all processes and let in-flight calls finish. resume: start sending calls again. compensate: compensate the sagas put on hold after too many failures at this destination." enum:"pause,resume,compensate"`
	Name   string `arg:"" help:"Destination name."`
	connFlags
	For time.Duration `help:"Resume automatically after this duration (pause only)." placeholder:"DURATION"`
	changeFlags
}

func (destinationCmd) Help() string {
	return `Before running compensate, investigate the failures and pause the destination if it is still failing. The compensate
action shows the orders on hold and asks for confirmation. Orders that fail after the preview stay on hold.

Examples:

  ebb destination pause billing --reason "duplicate charges since the last gateway release"
  ebb destination pause billing --for 2h --reason "gateway maintenance"
  ebb destination resume billing --reason "gateway release rolled back"
  ebb destination compensate billing --reason "rejections are valid: card issuer shut down"`
}

// destinationChange is the output of `ebb destination`.
type destinationChange struct {
	Destination string `json:"destination"`
	Action      string `json:"action"`
}

func (c *destinationCmd) Run(e *env) error {
	if c.For < 0 || c.For > 0 && c.Action != "pause" {
		return cmderr.Usage(errors.New("--for must be positive and applies only to pause"))
	}
	if c.Action != "compensate" && (c.DryRun || c.Plan != "") {
		return cmderr.Usage(errors.New("--dry-run and --plan apply only to compensate"))
	}
	if err := c.check(false); err != nil {
		return err
	}
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	do, message := func(ctx context.Context, name string, by sagastore.Action) error {
		return r.Store.Pause(ctx, name, c.For, by)
	}, "is paused; its orders will wait until it is resumed"
	switch c.Action {
	case "resume":
		do, message = r.Store.Resume, "is resumed"
	case "compensate":
		return c.releaseHold(e, r)
	}
	if err := do(e.ctx, c.Name, e.auditInfo(c.Reason)); err != nil {
		return c.explain(e, r, err)
	}
	return printOne(e, destinationChange{c.Name, c.Action}, func(w io.Writer, m destinationChange) {
		fmt.Fprintf(w, "%s %s\n", m.Destination, message)
	})
}

func (c *destinationCmd) releaseHold(e *env, r *dial.Reader) error {
	plan, err := c.approveSelection(e, r, bulk.Selection{Action: bulk.Compensate, Destination: c.Name}, 0, nil)
	if errors.Is(err, bulk.ErrNoDestination) {
		return c.explain(e, r, err)
	}
	if err != nil || plan == "" {
		return err
	}
	result, err := bulk.ReleaseHold(e.ctx, r.Pool, r.Store, c.Name, plan, e.auditInfo(c.Reason))
	if err != nil {
		return err
	}
	return printOne(e, result, func(w io.Writer, h sagastore.HoldRelease) {
		fmt.Fprintf(w, "sagas released for compensation: %d\n", h.Released)
		if h.Held == 0 {
			fmt.Fprintf(w, "%s is no longer on hold\n", c.Name)
			return
		}
		fmt.Fprintf(w, "still on hold: %d that failed after the preview; see `ebb destination compensate %s --dry-run`\n", h.Held, c.Name)
	})
}

// explain returns an error that distinguishes an unknown destination from one whose state does not
// allow the command.
func (c *destinationCmd) explain(e *env, r *dial.Reader, err error) error {
	versions, listErr := r.Store.Versions(e.ctx)
	names := slices.Collect(maps.Keys(sagastore.Latest(versions)))
	if listErr != nil || slices.Contains(names, c.Name) {
		return fmt.Errorf("%w; see `ebb status`", err)
	}
	suggestion := ""
	if best := config.Nearest(c.Name, names); best != "" {
		suggestion = fmt.Sprintf("; did you mean %s?", best)
	}
	return &notFoundError{fmt.Errorf("unknown destination %s%s; see `ebb status`", escape(c.Name), suggestion)}
}
