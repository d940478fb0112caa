package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/sources"
)

type configCmd struct {
	Check  configCheckCmd  `cmd:"" help:"Validate destination and source files and report all problems."`
	Test   configTestCmd   `cmd:"" help:"Run the test cases of destination files, or try one with a sample event and responses."`
	Schema configSchemaCmd `cmd:"" help:"Print the JSON Schema of destination, source or test files."`
}

type configCheckCmd struct {
	sourceDirFlag
	Dir string `arg:"" help:"Directory of destination files. Diagnostics use the path as given." default:"${destinations}"`
}

func (configCheckCmd) Help() string {
	return `Each problem is prefixed with file:line:column. With --json, each problem is a document with the fields file, line,
column, message and suggestion. No server is contacted; "ebb source check" also checks tables and topics.

Example:

  ebb config check consumers`
}

func (c *configCheckCmd) Run(e *env) error {
	sourceFiles, err := setup.ReadSources(c.Sources)
	if err != nil {
		return err
	}
	known := sourceFiles.Set()
	set, err := destinations.Check(c.Dir, known)
	if err = withSourceProblems(err, sourceFiles); err != nil {
		return e.reportProblems(err)
	}
	files := make([]checkedFile, len(set))
	for i, s := range set {
		files[i] = checkedFile{s.File, s.Name, s.EventTypes, s.Rules.After, destinations.Warnings(s, known)}
	}
	return printList(e, files, func(w io.Writer, files []checkedFile) {
		for _, s := range sourceFiles.Specs {
			fmt.Fprintf(w, "%s: ok, %s from %s\n", s.File, s.Aggregate, provision.Origin(s))
		}
		for _, f := range files {
			fmt.Fprintf(w, "%s: ok, on %v, after %v\n", f.File, f.On, f.After)
			for _, p := range f.Warnings {
				fmt.Fprintf(w, "warning: %s\n", p)
			}
		}
	})
}

// withSourceProblems adds the problems of the source files to err.
func withSourceProblems(err error, files setup.Files) error {
	var list []config.Problem
	var collect func(error)
	collect = func(err error) {
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			for _, err := range joined.Unwrap() {
				collect(err)
			}
		} else if webhook, ok := errors.AsType[*config.Problems](err); ok {
			list = append(list, webhook.List...)
		} else if p, ok := errors.AsType[*sources.FileError](err); ok {
			list = append(list, config.Problem{File: p.File, Line: p.Line, Column: 1, Message: p.Message})
		}
	}
	if collect(files.Invalid); len(list) == 0 {
		return err
	}
	if found, ok := errors.AsType[*config.Problems](err); ok {
		list, err = append(list, found.List...), nil
	}
	return errors.Join(&config.Problems{List: list}, err)
}

// checkedFile describes a destination file that passed validation.
type checkedFile struct {
	File        string           `json:"file"`
	Destination string           `json:"destination"`
	On          []string         `json:"on"`
	After       []string         `json:"after,omitempty"`
	Warnings    []config.Problem `json:"warnings,omitempty"`
}

// reportProblems converts destination file validation errors to a usage error. With --json, it
// prints each problem as a separate document.
func (e *env) reportProblems(err error) error {
	var found *config.Problems
	if !e.json || !errors.As(err, &found) {
		return cmderr.Usage(err)
	}
	for _, p := range found.List {
		if err := e.printJSON(p); err != nil {
			return err
		}
	}
	return cmderr.Usage(fmt.Errorf("%d problems in the files", len(found.List)))
}
