package apply

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// CheckConfig selects the files for [Check].
type CheckConfig struct {
	// Paths lists the files and directories to check. Without it, Check uses Sources, Destinations
	// and the directory of flows beside Destinations.
	Paths []string
	// Sources also supplies the sources of the destinations in Paths, unless Paths leads to some.
	Sources, Destinations Dir
	// Registered, if set, turns the problems that the registered versions already have into warnings, as [Run] does.
	Registered Registered
}

// Checked is the result of [Check].
type Checked struct {
	// Files lists the selected files that are valid.
	Files []CheckedFile
	// Project holds all files that were read, and Flows its selected flows. Both are empty if a selected file is invalid.
	Flows   []*config.Flow
	Project flow.Project
}

// CheckedFile is a valid source, destination or flow file.
type CheckedFile struct {
	File string `json:"file"`
	// Source is the source that the file declares, or that the destination subscribes to. It is empty for a flow.
	Source string `json:"source,omitempty"`
	// Steps is the number of a flow's steps, or 0 for any other file.
	Steps int `json:"steps,omitempty"`
	// Origin is set for a source file, and Destination, On and After for a destination file.
	Origin      string             `json:"origin,omitempty"`
	Destination string             `json:"destination,omitempty"`
	On          []string           `json:"on,omitempty"`
	After       []string           `json:"after,omitempty"`
	Warnings    []yamlfile.Problem `json:"warnings,omitempty"`
	// Unversioned is true for a source file without fields.version.
	Unversioned bool `json:"unversioned,omitempty"`
	// Handler is true for the file of a Go handler, which needs no test cases.
	Handler bool `json:"handler,omitempty"`
	// Cases holds the results of a destination's test cases.
	Cases []dryrun.CaseResult `json:"cases,omitempty"`
}

// Check validates source, destination and flow files together, and runs the destinations' test cases. It
// contacts no server and resolves no reference. A file is validated with the others in its directory, and a
// flow with its whole project.
//
// It returns the valid files, even with an error of type *yamlfile.Problems that describes the others.
// A failed test case is not an error.
func Check(cfg CheckConfig) (Checked, error) {
	c := &checker{selected: map[string]bool{}, registered: cfg.Registered, tolerated: map[string][]yamlfile.Problem{}}
	c.dirs = []string{cfg.Sources.Path, cfg.Destinations.Path}
	if err := c.read(cfg); err != nil {
		return Checked{}, err
	}
	keys, err := keyring.Load(os.LookupEnv)
	if err != nil {
		return Checked{}, err
	}
	c.checkSources()
	c.checkDestinations(!keys.IsZero())
	c.checkTestFiles()
	c.addSourceWarnings()
	project, flows := c.checkFlows()
	return Checked{Files: c.valid, Flows: flows, Project: project}, yamlfile.AsError(c.problems)
}

type checker struct {
	project
	// dirs holds the configured directories of sources and destinations.
	dirs []string
	// selected holds the paths of the files to report on.
	selected   map[string]bool
	registered Registered
	// tolerated holds the problems of the destination files that are in effect, by path.
	tolerated map[string][]yamlfile.Problem

	// defaultSources is set if the source files are the defaults, which may not be the project's.
	defaultSources    bool
	known             sources.Set
	sourcesIncomplete bool
	allDestinations   []*config.Spec // empty unless all files are valid
	valid             []CheckedFile
	problems          []yamlfile.Problem
}

// report records the problems of selected files.
func (c *checker) report(problems []yamlfile.Problem) {
	for _, p := range problems {
		if c.selected[p.File] {
			c.problems = append(c.problems, p)
		}
	}
}

func (c *checker) isInvalid(path string) bool {
	return slices.ContainsFunc(c.problems, func(p yamlfile.Problem) bool { return p.File == path })
}

func (c *checker) checkSources() {
	specs, invalid := parseSources(c.sources, c.registered.Sources)
	for _, file := range invalid {
		c.report(yamlfile.ProblemsOf(file.Path, file.reason))
	}
	c.sourcesIncomplete = len(invalid) > 0
	c.known = setOf(specs)
	for _, spec := range specs {
		if c.selected[spec.File] {
			file := CheckedFile{File: spec.File, Source: spec.Aggregate, Origin: spec.Origin(), Unversioned: spec.Fields.Version.IsZero()}
			c.valid = append(c.valid, file)
		}
	}
}

// addSourceWarnings adds the warnings of the valid source files, some of which depend on the destinations.
func (c *checker) addSourceWarnings() {
	for i, file := range c.valid {
		if file.Origin != "" {
			c.valid[i].Warnings = sourceWarnings(c.known.Get(file.Source).Spec, c.allDestinations)
		}
	}
}

func (c *checker) checkDestinations(canEncrypt bool) {
	specs, err := config.ParseSet(c.destinations)
	c.report(yamlfile.ProblemsOf("", err))
	complete := err == nil && !c.sourcesIncomplete
	if !c.sourcesIncomplete { // otherwise the invalid source's problem explains the rest
		err := destinations.ResolveAggregates(specs, c.known, nil)
		c.report(yamlfile.ProblemsOf("", err))
	}
	if c.seesSources() {
		for _, spec := range specs {
			if spec.Aggregate != "" {
				c.report(yamlfile.ProblemsOf(spec.File, destinations.CheckSource(spec, c.known)))
			}
		}
	}
	for _, spec := range specs {
		c.checkRelations(spec, specs)
	}
	if complete {
		c.allDestinations = specs
		c.checkSubscriptions(specs)
	}
	for _, spec := range specs {
		if c.selected[spec.File] && !c.isInvalid(spec.File) {
			c.test(spec, canEncrypt)
		}
	}
}

func (c *checker) checkRelations(spec *config.Spec, specs []*config.Spec) {
	problems := destinations.CheckRelations(spec, specs, c.known)
	if c.registered.hasProblems(spec, c.known.Get(spec.Aggregate).Spec, problems) {
		c.tolerated[spec.File] = problems
		return
	}
	c.report(problems)
}

// seesSources reports whether all sources of the project are known.
func (c *checker) seesSources() bool {
	return len(c.sources) > 0 && !c.defaultSources && !c.sourcesIncomplete
}

// checkSubscriptions reports the destinations of a source whose create event none of them receives.
func (c *checker) checkSubscriptions(specs []*config.Spec) {
	for _, spec := range specs {
		err := destinations.CheckCreates(c.known.Get(spec.Aggregate).Spec, specs, nil)
		c.report(yamlfile.ProblemsOf(spec.File, err))
	}
}

// test runs the test cases of a valid destination.
func (c *checker) test(spec *config.Spec, canEncrypt bool) {
	file := CheckedFile{
		File: spec.File, Source: spec.Aggregate, Destination: spec.Name, On: spec.EventTypes, After: spec.Rules.After, Warnings: spec.Warnings,
		Handler: spec.Handler,
	}
	if !c.sourcesIncomplete {
		unknownSource := yamlfile.ProblemsOf(spec.File, destinations.CheckSource(spec, c.known)) // an error if seesSources
		file.Warnings = slices.Concat(destinations.Warnings(spec, c.allDestinations, c.known), unknownSource, c.tolerated[spec.File])
	}
	if !canEncrypt { // only a warning, because a check needs no secrets
		file.Warnings = slices.Concat(file.Warnings, yamlfile.ProblemsOf(spec.File, config.CheckEncrypted([]*config.Spec{spec})))
	}
	for _, tests := range c.testsOf(spec) {
		cases, err := dryrun.Run(spec, tests)
		c.problems = append(c.problems, yamlfile.ProblemsOf(tests.Path, err)...)
		file.Cases = append(file.Cases, cases...)
	}
	c.valid = append(c.valid, file)
}

// testsOf returns the test files of a destination.
func (c *checker) testsOf(spec *config.Spec) []yamlfile.File {
	return slices.DeleteFunc(slices.Clone(c.tests), func(tests yamlfile.File) bool { return testedStem(tests.Path) != stem(spec.File) })
}

// checkTestFiles reports the test files whose cases would never run.
func (c *checker) checkTestFiles() {
	for _, tests := range c.tests {
		want := testedStem(tests.Path)
		if !slices.ContainsFunc(c.destinations, func(f yamlfile.File) bool { return stem(f.Path) == want }) {
			c.report(yamlfile.ProblemsOf(tests.Path, errors.New("the test file has no destination file "+want+".yaml")))
		}
	}
}

// stem returns a path without its extension.
func stem(path string) string {
	path = yamlfile.ProperName(path)
	return strings.TrimSuffix(path, filepath.Ext(path))
}

// testSuffix ends the stem of a test file.
const testSuffix = ".test"

// testedStem returns the stem of the destination file that a test file belongs to.
func testedStem(path string) string { return strings.TrimSuffix(stem(path), testSuffix) }
