package main

import (
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/deploy"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
)

// handlerFlags are the flags of `ebb init` that add a Go handler.
type handlerFlags struct {
	Handler   string   `help:"Add a Go handler in handlers/, and the destination that it serves." placeholder:"NAME" nonempty:""`
	Aggregate string   `help:"Aggregate type of the handler. Required unless the project has exactly one source." placeholder:"NAME" nonempty:""`
	On        []string `help:"Event type of the handler. Repeatable. Defaults to the create event." sep:"none" placeholder:"TYPE"`
}

// describeHandler returns the requested handler for the project in dir, or nil if there is none.
func (f *handlerFlags) describeHandler(dir string, opts project.InitOptions) (*project.Handler, error) {
	if f.Handler == "" {
		if f.Aggregate != "" || len(f.On) > 0 {
			return nil, cmderr.Usage(errors.New("--aggregate and --on require --handler"))
		}
		return nil, nil
	}
	known, err := readSourcesAfterInit(dir, opts.Example)
	needsSources := f.Aggregate == "" || len(f.On) == 0
	if err != nil && needsSources {
		return nil, cmderr.Usage(fmt.Errorf("--aggregate and --on are required, because the source files cannot be used: %w", err))
	}
	aggregate, eventTypes, err := f.subscription(known)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	if lacksModule(dir, opts) {
		return nil, cmderr.Usage(errUnknownModule)
	}
	return &project.Handler{
		Name: f.Handler, Aggregate: aggregate, EventTypes: eventTypes, Source: known[aggregate], OtherHandlers: f.otherHandlers(dir),
		Layout: opts.Layout, Module: opts.Module, Image: opts.Image,
	}, nil
}

// otherHandlers returns the Go destinations of the project in dir, except the requested one.
func (f *handlerFlags) otherHandlers(dir string) []string {
	checked, _ := apply.Check(apply.CheckConfig{Paths: []string{dir}}) // it lists the valid files in any case
	var names []string
	for _, file := range checked.Files {
		if file.Handler && file.Destination != f.Handler {
			names = append(names, file.Destination)
		}
	}
	return names
}

// subscription returns the handler's aggregate and event types. They default to the project's only
// source and its create events.
func (f *handlerFlags) subscription(known map[string]*sources.Spec) (aggregate string, eventTypes []string, err error) {
	aggregate = f.Aggregate
	if aggregate == "" {
		if len(known) == 0 {
			return "", nil, errors.New("the project has no source for the handler: add one first, or pass --aggregate and --on")
		}
		if len(known) > 1 {
			return "", nil, fmt.Errorf("--aggregate is required, because the project has %d sources", len(known))
		}
		for name := range known {
			aggregate = name
		}
	}
	if len(f.On) > 0 {
		return aggregate, f.On, nil
	}
	if known[aggregate] == nil || len(known[aggregate].CreatedBy) == 0 {
		return "", nil, fmt.Errorf("--on is required, because no source file names a create event of %s", aggregate)
	}
	return aggregate, known[aggregate].CreatedBy, nil
}

// readSourcesAfterInit returns the sources that the project in dir is about to have, by name.
func readSourcesAfterInit(dir string, withExample bool) (map[string]*sources.Spec, error) {
	set, err := apply.ReadSources(apply.Dir{Path: filepath.Join(dir, apply.SourceDir), Optional: true})
	if err != nil {
		return nil, err
	}
	known := map[string]*sources.Spec{}
	for _, source := range set {
		known[source.Aggregate] = source.Spec
	}
	if withExample && known["example"] == nil {
		known["example"], err = project.ExampleSource()
	}
	return known, err
}

// printHandlerSteps prints what is left to do before the handler can run. written lists the new files.
func printHandlerSteps(w io.Writer, handler *project.Handler, dir string, written []string) {
	program := filepath.Join(dir, handler.ProgramDir())
	code := filepath.Join(dir, handler.Dir())
	printNext(w, "", "run `go mod tidy` in "+program)
	if !slices.Contains(written, filepath.Join(dir, handler.MainFile())) {
		printNext(w, "", "import the package in the program in "+program+", and add `"+handler.Registration()+"`")
	}
	printNext(w, "", "implement the interface API of "+filepath.Join(code, "handler.go")+
		", and set Handler.API in "+filepath.Join(dir, handler.MainFile()))
	printNext(w, "", "run `go test` in "+code+"; if you have written flows of your own, add the calls of "+handler.Name+" to them")
	if len(handler.OtherHandlers) > 0 {
		printNext(w, "", "add "+handler.Name+" to Stubbed in the tests of "+strings.Join(handler.OtherHandlers, ", "))
	}
	deployment := "run `" + deploy.Script + "`"
	if handler.Layout.Separate {
		deployment = "add " + path.Join(handler.Dir(), "compose.yml") + " under `include` in docker-compose.yml"
	}
	printNext(w, "", "run `go run .` in "+program+" beside `ebb up`; with Docker Compose, "+deployment+" instead")
	if handler.Source == nil {
		fmt.Fprintf(w, "warning: `go test` runs no flow yet, because %s has no valid source file; see `ebb check`\n", handler.Aggregate)
	}
	fmt.Fprintf(w, "warning: events wait for %s until its handler is implemented and running\n", handler.Name)
}
