package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/mattn/go-isatty"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// confirmFlags are the flags of commands that print a plan and execute it after confirmation.
type confirmFlags struct {
	DryRun bool   `help:"Print the plan without executing it." xor:"dry-run"`
	Yes    bool   `help:"Skip the confirmation prompt. Required when standard input is not a terminal." short:"y"`
	Reason string `help:"Reason to record in the audit log. Required without --dry-run." placeholder:"TEXT"`
}

func (f confirmFlags) check() error {
	if f.Reason == "" && !f.DryRun {
		return cmderr.Usage(errors.New("missing --reason TEXT"))
	}
	return nil
}

// changeFlags extends confirmFlags for commands that save their plans.
type changeFlags struct {
	confirmFlags
	Plan string `help:"Execute the plan that --dry-run printed within the last hour. Replaces the filters." placeholder:"ID" nonempty:""`
}

// check validates the flags. filtered reports whether other options define a new plan.
func (f changeFlags) check(filtered bool) error {
	if f.Plan != "" && (filtered || f.DryRun) {
		return cmderr.Usage(errors.New("--plan cannot be combined with filters, --rate or --dry-run"))
	}
	return f.confirmFlags.check()
}

// preview wraps any kind of plan for display.
type preview struct {
	bulk.Header
	document any // for --json
	print    func(io.Writer)
}

func (p preview) printWithPeriod(e *env, w io.Writer) {
	e.printPeriod(w)
	p.print(w)
}

// approve shows the plan, which is either new or named by --plan, and asks for confirmation. It
// returns the ID of the plan to execute, or "" after a dry run or if there is nothing to do.
func (f changeFlags) approve(e *env, pool *pgxpool.Pool, action bulk.Action, target string, plan func() (preview, error)) (string, error) {
	if f.Plan != "" {
		plan = func() (preview, error) {
			h, err := bulk.Saved(e.ctx, pool, f.Plan, action, target)
			return preview{h, h, func(w io.Writer) { fmt.Fprintln(w, trimRight("plan "+h.ID+"  "+escape(h.Selection))) }}, err
		}
	}
	p, err := plan()
	switch {
	case err != nil:
		return "", err
	case f.DryRun || p.ID == "":
		return "", p.show(e)
	}
	if err := f.requireConfirmation(e, p); err != nil {
		return "", err
	}
	return p.ID, nil
}

// requireConfirmation prints the plan and returns an error unless --yes or the operator confirms
// it.
func (f confirmFlags) requireConfirmation(e *env, p preview) error {
	switch {
	case f.Yes:
		if !e.json {
			p.printWithPeriod(e, e.stdout)
			fmt.Fprintf(e.stdout, "%s.\n", escape(p.Summary))
		}
		return nil
	case e.terminal == nil:
		err := fmt.Errorf("nothing was changed: %q requires confirmation, but standard input is not a terminal; add --yes", p.Summary)
		return errors.Join(printOne(e, p.document, func(w io.Writer, _ any) { p.printWithPeriod(e, w) }), cmderr.Usage(err))
	}
	p.printWithPeriod(e, e.stderr) // with the prompt, in case standard output is redirected
	return e.confirm(p.Summary)
}

// show prints a plan without executing it.
func (p preview) show(e *env) error {
	return printOne(e, p.document, func(w io.Writer, _ any) {
		p.printWithPeriod(e, w)
		if p.ID == "" {
			fmt.Fprintln(w, "Nothing to do.")
			return
		}
		replaced := "the filters and --dry-run"
		if p.Action == bulk.Decide || p.Action == bulk.ChooseConditions { // its arguments and options must be repeated
			replaced = "--dry-run"
		}
		fmt.Fprintf(w, "Plan: %s. To execute exactly this plan, use --plan %s instead of %s.\n", escape(p.Summary), p.ID, replaced)
	})
}

var errDeclined = errors.New("not confirmed; nothing was changed")

// confirm asks a question on the terminal and returns errDeclined unless the answer is yes.
func (e *env) confirm(question string) error {
	fmt.Fprintf(e.stderr, "%s? [y/N] ", escape(question))
	confirmed := make(chan bool, 1)
	go func() { // a read from a terminal cannot be canceled
		line, err := bufio.NewReader(e.terminal).ReadString('\n')
		line = strings.ToLower(strings.TrimSpace(line))
		confirmed <- err == nil && (line == "y" || line == "yes")
	}()
	select {
	case yes := <-confirmed:
		if yes {
			return nil
		}
	case <-e.ctx.Done():
	}
	return errDeclined
}

// terminalInput returns standard input if it is a terminal, and nil otherwise.
func terminalInput() io.Reader {
	if isatty.IsTerminal(os.Stdin.Fd()) {
		return os.Stdin
	}
	return nil
}

// checkValues validates --reason as the console does, and rejects blank values of options tagged
// nonempty: --customer "$UNSET" must not select all customers. It also rejects repeating them,
// because only the last value would apply. No flag accepts its own placeholder, which means that a
// suggested command was pasted unedited.
func checkValues(command *kong.Context) error {
	seen := map[*kong.Value]bool{}
	for _, p := range command.Path {
		v := p.Positional
		if p.Flag != nil {
			v = p.Flag.Value
		}
		switch {
		case v == nil:
			continue
		case v.Tag.Has("nonempty") && seen[v]:
			return fmt.Errorf("%s must not be repeated", v.ShortSummary())
		case v.Tag.Has("nonempty") && strings.TrimSpace(v.Target.String()) == "":
			return fmt.Errorf("%s must not be empty", v.ShortSummary())
		case p.Flag != nil && isPlaceholder(p.Flag):
			return fmt.Errorf("%s is still the placeholder %s; replace it with a value", v.ShortSummary(), p.Flag.PlaceHolder)
		case v.Name == "reason":
			reason, err := sagastore.ParseReason(v.Target.String())
			if err != nil {
				return fmt.Errorf("--reason %w", err)
			}
			v.Target.SetString(reason)
		}
		seen[v] = true
	}
	return nil
}

func isPlaceholder(f *kong.Flag) bool {
	return f.PlaceHolder != "" && f.Target.String() == f.PlaceHolder
}
