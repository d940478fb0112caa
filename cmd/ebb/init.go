package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/deploy"
	"github.com/ebbline/ebb/schemas/jsonschema"
)

type initCmd struct {
	Dir     string `arg:"" help:"Directory of the project. Existing files are never overwritten."`
	Example bool   `help:"Add an example source, destination and flow to try with ebb up and ebb test."`
	handlerFlags
}

func (initCmd) Help() string {
	return `Creates the directories for your sources, destinations and secrets, and the files that deploy them with Docker Compose or
Kubernetes. In an existing project, it writes only the missing files. It always closes secrets/ to everyone but you and
Ebb's containers.

Examples:

  ebb init shop
  ebb init trial --example
  ebb init . --handler payments`
}

func (c *initCmd) Run(e *env) error {
	handler, err := c.describeHandler(c.Dir, c.Example)
	if err != nil {
		return err
	}
	var handlerFiles []project.File
	if handler != nil {
		handlerFiles, err = handler.Files(c.Dir)
		if err != nil {
			return err
		}
	}
	result, err := project.Init(c.Dir, project.InitOptions{Image: image(), Example: c.Example, Handler: c.Handler})
	if err != nil {
		return err
	}
	if err := project.Create(handlerFiles); err != nil {
		return err
	}
	for _, f := range handlerFiles {
		result.Written = append(result.Written, f.Path)
	}
	return printOne(e, result, func(w io.Writer, result project.Initialized) { c.print(w, result, handler) })
}

func (c *initCmd) print(w io.Writer, result project.Initialized, handler *project.Handler) {
	for _, path := range c.summarize(result.Written) {
		fmt.Fprintf(w, "wrote %s\n", path)
	}
	for _, path := range result.Kept {
		fmt.Fprintf(w, "kept %s, which differs from that of a new project\n", path)
		if path == filepath.Join(c.Dir, ".gitignore") {
			printWarnings(w, []string{"make sure that it lists .env and .ebb/"})
		}
	}
	printWarnings(w, result.Warnings)
	switch {
	case handler != nil:
		printHandlerSteps(w, handler, c.Dir)
	case c.Example:
		printNext(w, "", "follow "+filepath.Join(c.Dir, "EXAMPLE.md"))
	case slices.ContainsFunc(result.Kept, c.isReplacedByUpgrade):
		printNext(w, "", "to upgrade, delete the kept files in "+deploy.Dir+"/ and "+jsonschema.Dir+"/, and run this command again; "+
			"then run `deploy/compose/deploy`")
	case image() == project.LocalImage:
		printNext(w, "", "run `ebb up` in "+c.Dir+"; with Docker, first run `make image` in Ebb's repository; then run `deploy/compose/deploy`")
	default:
		printNext(w, "", "run `ebb up` in "+c.Dir+"; with Docker, run `deploy/compose/deploy` instead")
	}
}

// isReplacedByUpgrade reports whether a path belongs to Ebb's release, and not to the user.
func (c *initCmd) isReplacedByUpgrade(path string) bool {
	isBelow := func(dir string) bool { return strings.HasPrefix(path, filepath.Join(c.Dir, dir)+"/") }
	return isBelow(deploy.Dir) || isBelow(jsonschema.Dir)
}

// summarize replaces the files that users do not edit with their directories.
func (c *initCmd) summarize(paths []string) []string {
	var summary []string
	for _, path := range paths {
		for _, dir := range []string{deploy.Dir, jsonschema.Dir, "templates", "secrets"} {
			prefix := filepath.Join(c.Dir, dir) + "/"
			if strings.HasPrefix(path, prefix) {
				path = prefix
			}
		}
		if !slices.Contains(summary, path) {
			summary = append(summary, path)
		}
	}
	return summary
}
