package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/flow"
)

type testCmd struct {
	Paths []string `arg:"" optional:"" name:"path" help:"Flow files, a directory of flows, or a project. Defaults to the flows directory beside --destinations."`
	dirFlags
	WhatIf          bool   `help:"Also list each flow's requests, and how it ends if a call is rejected, blocked or pending, an undo is rejected, a cancel arrives or an event is repeated."`
	ScratchPostgres string `help:"PostgreSQL server on which to create temporary databases, instead of starting one. Its role must be allowed to create databases." env:"EBB_SCRATCH_POSTGRES" placeholder:"URL" nonempty:"" holds:"dsn"`
}

func (testCmd) Help() string {
	return `A flow lists the events of one order, the calls that each must cause, and how the order ends. Flows run on the real
engine, with responses from the flow or from the destinations' test files. Nothing is sent, no secret is needed, and no
installation is touched.

Runs "ebb check" first. Exits 2 if a file is invalid, and 1 if a case or a flow fails. The list that --what-if prints is for
review, and does not affect the exit status.

Needs PostgreSQL, which it finds or downloads as "ebb up" does. See docs/reference/testing.md.

Examples:

  ebb test
  ebb test --what-if flows/checkout.yaml`
}

func (c *testCmd) Run(e *env) error {
	checked, err := c.check(c.Paths)
	if err != nil {
		return e.reportProblems(err)
	}
	if err := e.reportCases(checked.Files); err != nil {
		return err
	}
	if len(checked.Flows) == 0 {
		return cmderr.Usage(fmt.Errorf("found no flows; write one in %s/, as docs/reference/testing.md shows", apply.FlowDir))
	}
	results, err := c.runFlows(e, flow.Config{DSN: c.ScratchPostgres, Project: checked.Project, Flows: checked.Flows, WhatIf: c.WhatIf})
	if e.ctx.Err() != nil {
		return errors.New("interrupted before all flows had run")
	}
	if errors.Is(err, flow.ErrInstallation) {
		return cmderr.Usage(fmt.Errorf("--scratch-postgres: %w", err))
	}
	if err != nil {
		return err
	}
	if err := printList(e, results, func(w io.Writer, results []flow.Result) { printEscaped(w, flow.Report(results, c.WhatIf)) }); err != nil {
		return err
	}
	if failed := flow.CountFailed(results); failed > 0 {
		return fmt.Errorf("%d of %d flows failed", failed, len(results))
	}
	return nil
}

// reportCases prints the files' warnings and their failed test cases, and returns an error if a case has failed.
func (e *env) reportCases(files []apply.CheckedFile) error {
	for _, f := range files {
		for _, warning := range f.Warnings {
			fmt.Fprintf(e.stderr, "warning: %s\n", warning)
		}
	}
	failing := slices.DeleteFunc(slices.Clone(files), func(f apply.CheckedFile) bool { return caseFailures([]apply.CheckedFile{f}) == nil })
	err := printList(e, failing, func(w io.Writer, files []apply.CheckedFile) {
		for _, f := range files {
			printFailures(w, f.Cases)
		}
	})
	if err != nil {
		return err
	}
	return caseFailures(files)
}

// runFlows runs flows on the server of cfg.DSN. If that is empty, it starts a server for them.
func (c *testCmd) runFlows(e *env, cfg flow.Config) (results []flow.Result, err error) {
	if cfg.DSN != "" {
		return flow.Run(e.ctx, cfg)
	}
	serverErr := pgserver.WithTemporary(e.ctx, e.announceDownload, func(dsn string) {
		cfg.DSN = dsn
		results, err = flow.Run(e.ctx, cfg)
	})
	if serverErr != nil {
		return nil, fmt.Errorf("run PostgreSQL (to use a running server instead, pass --scratch-postgres): %w", serverErr)
	}
	return results, err
}
