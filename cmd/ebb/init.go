package main

import (
	"fmt"
	"io"
	"os"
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
	Separate bool   `help:"Deploy Ebb's services in separate containers, with Debezium and a schema registry."`
	Chart    bool   `help:"Add the Helm chart. In a new project, this implies --separate."`
	Schemas  bool   `help:"Add the JSON Schemas with which editors complete and validate your files."`
	Clone    string `help:"Clone of Ebb to build against. Defaults to this binary's published version, or its own clone." placeholder:"DIR" nonempty:""`
}

func (initCmd) Help() string {
	return `Creates the directories for your sources, destinations and secrets, and the files that deploy them as one program beside
PostgreSQL and Kafka: a Dockerfile, a Compose file, generated passwords, and a user with a generated token. A new project
needs an empty directory. See docs/guides/one-process.md.

In an existing project, it keeps the layout, and writes only the missing files. It always closes secrets/ to everyone but
you and Ebb's containers, and adds the patterns for .env and .ebb/ to a .gitignore that lacks them.

Examples:

  ebb init shop
  ebb init trial --example
  ebb init . --handler payments
  ebb init shop --separate`
}

func (c *initCmd) Run(e *env) error {
	layout, err := project.ChooseLayout(c.Dir, project.Layout{Separate: c.Separate, Chart: c.Chart, Schemas: c.Schemas})
	if err != nil {
		return err
	}
	module, err := findModule(c.Clone)
	if err != nil {
		return err
	}
	opts := project.InitOptions{Layout: layout, Module: module, Image: image(), Example: c.Example, Handler: c.Handler}
	handler, err := c.describeHandler(c.Dir, opts)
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
	result, err := project.Init(c.Dir, opts)
	if err != nil {
		return err
	}
	if err := project.Create(handlerFiles); err != nil {
		return err
	}
	for _, f := range handlerFiles {
		result.Written = append(result.Written, f.Path)
	}
	return printOne(e, result, func(w io.Writer, result project.Initialized) { c.print(w, result, opts, handler) })
}

func (c *initCmd) print(w io.Writer, result project.Initialized, opts project.InitOptions, handler *project.Handler) {
	for _, path := range c.summarize(result.Written) {
		fmt.Fprintf(w, "wrote %s\n", path)
	}
	for _, path := range result.Extended {
		fmt.Fprintf(w, "extended %s, so that Git ignores the project's secrets\n", path)
	}
	for _, path := range result.Kept {
		fmt.Fprintf(w, "kept %s, which differs from that of a new project\n", path)
	}
	printWarnings(w, result.Warnings)
	deployment := "run `" + deploy.Script + "`"
	switch {
	case handler != nil:
		printHandlerSteps(w, handler, c.Dir, result.Written)
	case c.Example:
		printNext(w, "", "follow "+filepath.Join(c.Dir, "EXAMPLE.md"))
	case slices.ContainsFunc(result.Kept, c.isReplacedByUpgrade):
		printNext(w, "", "to upgrade, delete the kept files in "+deploy.Dir+"/ and "+jsonschema.Dir+"/, and run this command again; "+
			"then "+deployment)
	case opts.Layout.Separate && opts.Image == project.LocalImage:
		printNext(w, "", "run `ebb up` in "+c.Dir+"; with Docker, first run `make image` in Ebb's repository; then "+deployment)
	case !opts.Layout.Separate && lacksModule(c.Dir, opts):
		printNext(w, "", "run `ebb up` in "+c.Dir+"; with Docker, first run `ebb init . --clone DIR` with your clone of Ebb; then "+deployment)
	default:
		printNext(w, "", "run `ebb up` in "+c.Dir+"; with Docker, "+deployment+" instead")
	}
	if token := filepath.Join(c.Dir, project.TokenFile); slices.Contains(result.Written, token) {
		printNext(w, "", "once it is deployed, sign in to the console as admin, with the token in "+token)
	}
}

// lacksModule reports whether new Go code in the project in dir would not know where to get Ebb.
func lacksModule(dir string, opts project.InitOptions) bool {
	if opts.Module != (project.Module{}) {
		return false
	}
	_, err := os.Stat(filepath.Join(dir, project.ModuleFile))
	return opts.Layout.Separate || err != nil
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
