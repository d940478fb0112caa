package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
)

// handlerFlags are the flags of `ebb init` that add a Go handler.
type handlerFlags struct {
	Handler   string   `help:"Add a Go module in handlers/NAME, and the destination that it serves." placeholder:"NAME" nonempty:""`
	Aggregate string   `help:"Aggregate type of the handler. Required unless the project has exactly one source." placeholder:"NAME" nonempty:""`
	On        []string `help:"Event type of the handler. Repeatable. Defaults to the create event." sep:"none" placeholder:"TYPE"`
	Clone     string   `help:"Clone of Ebb for the handler. Not needed with a release, or a binary from make build." placeholder:"DIR" nonempty:""`
}

// describeHandler returns the requested handler for the project in dir, or nil if there is none. withExample
// reports whether the project is about to receive the example source.
func (f *handlerFlags) describeHandler(dir string, withExample bool) (*project.Handler, error) {
	if f.Handler == "" {
		if f.Aggregate != "" || len(f.On) > 0 || f.Clone != "" {
			return nil, cmderr.Usage(errors.New("--aggregate, --on and --clone require --handler"))
		}
		return nil, nil
	}
	known, err := readSourcesAfterInit(dir, withExample)
	needsSources := f.Aggregate == "" || len(f.On) == 0
	if err != nil && needsSources {
		return nil, cmderr.Usage(fmt.Errorf("--aggregate and --on are required, because the source files cannot be used: %w", err))
	}
	aggregate, eventTypes, err := f.subscription(known)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	clone, err := f.findClone()
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	return &project.Handler{
		Name: f.Handler, Aggregate: aggregate, EventTypes: eventTypes, Source: known[aggregate], OtherHandlers: f.otherHandlers(dir),
		Clone: clone, Version: release, Image: image(),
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

// findClone returns the clone of Ebb to build against, or "" if the handler can require this binary's
// published version.
func (f *handlerFlags) findClone() (string, error) {
	if f.Clone != "" {
		if !project.IsClone(f.Clone) {
			return "", fmt.Errorf("--clone %s is not a clone of Ebb: it has no go.mod for github.com/ebbline/ebb", f.Clone)
		}
		return f.Clone, nil
	}
	if releaseImage != "" {
		return "", nil
	}
	binary, err := os.Executable()
	if err != nil {
		return "", err
	}
	binary, err = filepath.EvalSymlinks(binary)
	if err != nil {
		return "", err
	}
	clone := filepath.Dir(filepath.Dir(binary)) // `make build` writes bin/ebb
	if !project.IsClone(clone) {
		return "", errors.New("this build of Ebb is not a published version, so the handler needs its source: pass --clone DIR")
	}
	return clone, nil
}

// printHandlerSteps prints what is left to do before the handler can run.
func printHandlerSteps(w io.Writer, handler *project.Handler, dir string) {
	module := handler.Dir()
	printNext(w, "", "run `go mod tidy` in "+filepath.Join(dir, module)+", and implement Do and Undo in handler.go")
	printNext(w, "", "run `go test` there; if you have written flows of your own, add the calls of "+handler.Name+" to them")
	if len(handler.OtherHandlers) > 0 {
		printNext(w, "", "add "+handler.Name+" to Stubbed in the tests of "+strings.Join(handler.OtherHandlers, ", "))
	}
	printNext(w, "", "run `go run .` there while Ebb is running; "+
		"with Docker Compose, add "+path.Join(module, "compose.yml")+" under `include` in docker-compose.yml instead")
	if handler.Source == nil {
		fmt.Fprintf(w, "warning: `go test` runs no flow yet, because %s has no valid source file; see `ebb check`\n", handler.Aggregate)
	}
	fmt.Fprintf(w, "warning: events wait for %s until its handler is implemented and running\n", handler.Name)
}
