package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/catalog"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type destinationAddCmd struct {
	sourceDirFlag
	Template  string   `arg:"" optional:"" help:"Template name. Omit it to list the templates."`
	Dir       string   `help:"Directory of destination files." default:"${destinations}" env:"EBB_DESTINATIONS" placeholder:"DIR"`
	Name      string   `help:"Name of the destination and its files. Defaults to the template name." placeholder:"NAME" nonempty:""`
	Aggregate string   `help:"Aggregate type to subscribe to. Required unless the project has exactly one source." placeholder:"NAME" nonempty:""`
	On        []string `help:"Event type to subscribe to. Repeatable. Defaults to the create event." sep:"none" placeholder:"TYPE"`
}

func (destinationAddCmd) Help() string {
	return `Writes NAME.yaml and NAME.test.yaml, plus the files of any template that it depends on. Existing files are never
overwritten. --on applies only to the named template. A dependency that is added runs on the source's create event.
The templates read the fields of an order; edit them for your own events.

Under "ebb up", a file in this directory takes effect within seconds.
To edit it first, write it elsewhere with --dir.

Examples:

  ebb destination add
  ebb destination add stripe
  ebb destination add stripe-capture --on order.shipped
  ebb destination add twilio --dir drafts --name sms --aggregate booking --on booking.placed`
}

// addedDestination is the output of `ebb destination add`.
type addedDestination struct {
	Destination string   `json:"destination"`
	Files       []string `json:"files"`
	// Events holds the event types of each destination that was written.
	Events map[string][]string `json:"events"`
	// Pivots lists the written destinations that are pivots.
	Pivots []string `json:"pivots,omitempty"`
	// Problems lists what the source or other destinations must declare before the files can be applied.
	Problems []yamlfile.Problem `json:"problems,omitempty"`
	// Variables lists the environment variables that the files need.
	Variables []string `json:"variables"`
}

func (c *destinationAddCmd) Run(e *env) error {
	all, err := catalog.Load(catalog.Files)
	if err != nil {
		return err
	}
	if c.Template == "" {
		if c.Name != "" || c.Aggregate != "" || len(c.On) > 0 {
			return cmderr.Usage(errors.New("--name, --aggregate and --on require a template; run `ebb destination add` to list them"))
		}
		return printList(e, all, printTemplates)
	}
	selected, err := c.selectTemplates(all)
	if err != nil {
		return err
	}
	added, err := c.writeFiles(selected)
	if err != nil {
		return err
	}
	added.Problems = c.lifecycleProblems(selected[0].Spec.Aggregate)
	return printOne(e, added, c.print)
}

// lifecycleProblems returns the declarations that a source and its destinations lack. A template cannot supply
// them, because only the user knows the service's events.
func (c *destinationAddCmd) lifecycleProblems(aggregate string) []yamlfile.Problem {
	known, _ := apply.ReadSources(projectSources(c.Sources)) // `ebb check` reports invalid files
	source := known.Get(aggregate)
	if !source.HasFile() {
		return nil
	}
	set := c.existing()
	_ = destinations.ResolveAggregates(set, known, nil) // as above
	return destinations.CheckLifecycle(source.Spec, set)
}

// selectTemplates returns the requested template, preceded by its missing dependencies.
func (c *destinationAddCmd) selectTemplates(all catalog.Catalog) ([]catalog.Template, error) {
	aggregate, createdBy, err := c.source()
	if err != nil {
		return nil, err
	}
	selected, err := all.Select(c.Template, catalog.Options{
		Name: c.Name, Aggregate: aggregate, EventTypes: c.On, CreatedBy: createdBy, Existing: c.existing(),
	})
	if required, ok := errors.AsType[*catalog.EventRequiredError](err); ok {
		return nil, cmderr.Usage(c.eventRequiredError(required.Template))
	}
	if errors.Is(err, catalog.ErrUnknown) {
		var list strings.Builder
		printTemplates(&list, all)
		return nil, &notFoundError{fmt.Errorf("%w; choose one of:\n%s", err, strings.TrimSpace(list.String()))}
	}
	if err != nil {
		return nil, cmderr.Usage(fmt.Errorf("nothing was written to %s: %w", c.Dir, err))
	}
	return selected, nil
}

// writeFiles creates the destination file and the test file of each template.
func (c *destinationAddCmd) writeFiles(selected []catalog.Template) (addedDestination, error) {
	out := addedDestination{
		Destination: selected[len(selected)-1].Spec.Name,
		Events:      map[string][]string{},
		Variables:   catalog.Variables(selected),
	}
	var files []project.File
	for _, t := range selected { // dependencies come first, so a watcher never sees an incomplete set
		path := filepath.Join(c.Dir, t.Name)
		files = append(files,
			project.WithModeline(project.File{Path: path + ".yaml", Text: t.Spec.Source}, "destination"),
			project.WithModeline(project.File{Path: path + ".test.yaml", Text: t.Tests}, "test"))
		out.Files = append(out.Files, path+".yaml", path+".test.yaml")
		out.Events[t.Spec.Name] = t.Spec.EventTypes
		if t.Spec.Rules.Pivot {
			out.Pivots = append(out.Pivots, t.Spec.Name)
		}
	}
	if err := project.Create(files); err != nil {
		return addedDestination{}, err
	}
	return out, nil
}

// eventRequiredError explains how to supply the event type of a template, which is the requested one or
// its dependency.
func (c *destinationAddCmd) eventRequiredError(template string) error {
	if template == c.Template {
		return fmt.Errorf("--on is required, because %s does not run on the create event", template)
	}
	return fmt.Errorf("nothing was written to %s: %s depends on %s; add that template first, with its own event as --on",
		c.Dir, c.Template, template)
}

// source returns the name and the create events of the source that --aggregate names, or else of the
// project's only source. The new file names it either way, so that it stays valid when a second one is added.
func (c *destinationAddCmd) source() (aggregate string, createdBy []string, err error) {
	set, err := apply.ReadSources(projectSources(c.Sources))
	if c.Aggregate != "" { // its file may not exist yet, and others may be invalid
		return c.Aggregate, set.Get(c.Aggregate).CreatedBy, nil
	}
	if err != nil {
		return "", nil, cmderr.Usage(fmt.Errorf("--aggregate is required, because the source files cannot be used: %w", err))
	}
	names := set.Names()
	if len(names) != 1 {
		return "", nil, cmderr.Usage(fmt.Errorf("--aggregate is required, because %s has %d sources", c.Sources, len(names)))
	}
	return names[0], set.Get(names[0]).CreatedBy, nil
}

// existing returns the valid destinations in the directory, which may not exist yet.
func (c *destinationAddCmd) existing() (specs []*config.Spec) {
	files, _ := yamlfile.ReadDir(c.Dir)
	for _, f := range files {
		if s, err := config.Parse(f.Path, f.Data); err == nil {
			specs = append(specs, s)
		}
	}
	return specs
}

func printTemplates(w io.Writer, templates []catalog.Template) {
	rows := make([][]string, len(templates))
	for i, t := range templates {
		rows[i] = []string{t.Name, t.Summary}
	}
	printTable(w, "templates", []string{"TEMPLATE", "DESCRIPTION"}, rows)
}

func (c *destinationAddCmd) print(w io.Writer, d addedDestination) {
	fmt.Fprintf(w, "wrote %s\n", strings.Join(d.Files, "\nwrote "))
	for _, name := range slices.Sorted(maps.Keys(d.Events)) {
		fmt.Fprintf(w, "%s runs on %s\n", name, strings.Join(d.Events[name], ", "))
	}
	for _, name := range d.Pivots {
		fmt.Fprintf(w, "%s is a pivot: a cancel that follows its event undoes nothing on its own\n", name)
	}
	for _, problem := range d.Problems {
		printNext(w, "", "correct "+problem.String())
	}
	printNext(w, "", "review the files, then run "+suggest.Check().Destinations(c.Dir).Code())
	if len(d.Variables) > 0 {
		printNext(w, "", "set "+strings.Join(d.Variables, ", ")+", then start or restart Ebb")
		fmt.Fprintf(w, "warning: a running Ebb that watches %s loads the files now; new events may wait until it has these variables\n", c.Dir)
	}
}
