package apply

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// flowDir returns the directory of the project's flows.
func (cfg CheckConfig) flowDir() string {
	return filepath.Join(filepath.Dir(filepath.Clean(cfg.Destinations.Path)), FlowDir)
}

// stepsKey identifies a flow even if it has syntax errors.
var stepsKey = regexp.MustCompile(`(?m)^steps\s*:`)

// isFlowDir reports whether a directory holds flows, by its name or else by its files.
func isFlowDir(dir string) bool {
	files, _ := yamlfile.ReadDir(dir) // reading its files reports the error
	isOther := func(f yamlfile.File) bool { return !stepsKey.Match(f.Data) }
	return filepath.Base(dir) == FlowDir || len(files) > 0 && !slices.ContainsFunc(files, isOther)
}

// readFlows reads the flows in dir, which need not exist. It selects the one at path, or all if path is empty.
func (c *checker) readFlows(dir, path string) error {
	if !isDir(dir) {
		return nil
	}
	if err := rejectNestedFlows(dir); err != nil {
		return err
	}
	files, err := yamlfile.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		if !slices.ContainsFunc(c.flows, func(f yamlfile.File) bool { return f.Path == file.Path }) {
			c.flows = append(c.flows, file)
		}
		if path == "" || file.Path == path {
			c.selected[file.Path] = true
		}
	}
	if path != "" && !c.selected[path] {
		return fmt.Errorf("%s is not a flow, whose name would end in .yaml", path)
	}
	return nil
}

// rejectNestedFlows returns an error for a file in a subdirectory of dir, which would otherwise never run.
func rejectNestedFlows(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if yamlfile.IsYAML(entry.Name()) && filepath.Dir(path) != dir {
			return fmt.Errorf("%s is in a subdirectory, where no flow is read; move it to %s", path, dir)
		}
		return nil
	})
}

// readFlowsWithProject is like readFlows, and also selects all sources and destinations of their project. That is
// the parent of dir if it has such files, and otherwise the one that cfg names.
func (c *checker) readFlowsWithProject(dir, path string, cfg CheckConfig) error {
	if err := c.readFlows(dir, path); err != nil {
		return err
	}
	parent := filepath.Join(dir, "..")
	isInProject := isDir(filepath.Join(parent, SourceDir)) || isDir(filepath.Join(parent, DestinationDir))
	if sameFile(dir, cfg.flowDir()) || !isInProject {
		return errors.Join(c.readDir(Source, cfg.Sources), c.readDir(Destination, cfg.Destinations))
	}
	return c.readDefinitions(parent, true, cfg.Sources.Path)
}

// checkFlows validates the flows, and returns their project and those of them that are selected. It returns neither if a
// selected file is invalid.
func (c *checker) checkFlows() (project flow.Project, selected []*config.Flow) {
	othersAreValid := len(c.problems) == 0
	project = flow.Project{Sources: c.known, Destinations: c.destinationsWithSamples()}
	for _, file := range c.flows {
		f, err := parseFlow(file)
		if err != nil {
			c.report(yamlfile.ProblemsOf(file.Path, err))
			continue
		}
		if !othersAreValid { // their problems would be repeated as problems of the flow
			continue
		}
		if problems := project.Validate(f); len(problems) > 0 {
			c.report(problems)
			continue
		}
		project.Flows = append(project.Flows, f)
		if c.selected[f.File] {
			selected = append(selected, f)
			c.valid = append(c.valid, CheckedFile{File: f.File, Steps: len(f.Steps)})
		}
	}
	if len(c.problems) > 0 {
		return flow.Project{}, nil
	}
	return project, selected
}

func parseFlow(file yamlfile.File) (*config.Flow, error) {
	if file.Err != nil {
		return nil, file.Err
	}
	return config.ParseFlow(file.Path, file.Data)
}

func (c *checker) destinationsWithSamples() []*flow.Destination {
	var list []*flow.Destination
	for _, spec := range c.allDestinations {
		d := &flow.Destination{Spec: spec, TestFile: stem(spec.File) + testSuffix + ".yaml"}
		for _, tests := range c.testsOf(spec) {
			cases, _ := config.ParseTests(tests.Path, tests.Data) // running the cases has reported the error
			d.Samples = append(d.Samples, dryrun.Samples(spec, cases)...)
		}
		list = append(list, d)
	}
	return list
}
