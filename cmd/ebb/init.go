package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/project"
)

type initCmd struct {
	Dir string `arg:"" help:"Directory of the new project. Existing files are never overwritten."`
}

func (initCmd) Help() string {
	return `Creates an example source with an outbox table in the embedded database, and a destination that calls the simulator. Run
"ebb up" in the directory, then follow its README.md.

Example:

  ebb init shop`
}

func (c *initCmd) Run(e *env) error {
	paths, err := project.Init(c.Dir)
	if err != nil {
		return err
	}
	return printList(e, paths, func(w io.Writer, paths []string) {
		fmt.Fprintf(w, "wrote %s\nnext: run `ebb up` in %s\n", strings.Join(paths, "\nwrote "), c.Dir)
	})
}
