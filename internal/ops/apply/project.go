package apply

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// Default directories of a project.
const (
	SourceDir      = "sources"
	DestinationDir = "consumers"
	FlowDir        = "flows"
)

// project holds files by kind.
type project struct{ sources, destinations, tests, flows []yamlfile.File }

func (p *project) add(kind Kind, file yamlfile.File) {
	list := &p.destinations
	if kind == Source {
		list = &p.sources
	} else if config.IsTestFile(file.Path) && !file.IsStray {
		list = &p.tests
	}
	if !slices.ContainsFunc(*list, func(f yamlfile.File) bool { return sameFile(f.Path, file.Path) }) {
		*list = append(*list, file)
	}
}

func sameFile(a, b string) bool {
	absA, errA := filepath.Abs(a)
	absB, errB := filepath.Abs(b)
	return a == b || errA == nil && errB == nil && absA == absB
}

// read reads the selected files and those that they are validated with.
func (c *checker) read(cfg CheckConfig) error {
	for _, path := range cfg.Paths {
		if err := c.readPath(filepath.Clean(path), cfg); err != nil {
			return err
		}
	}
	if len(cfg.Paths) == 0 {
		if err := errors.Join(c.readDir(Destination, cfg.Destinations), c.readFlows(cfg.flowDir(), "")); err != nil {
			return err
		}
	}
	if len(cfg.Paths) > 0 && len(c.selected) == 0 {
		return fmt.Errorf("%w in %s", ErrNoFiles, strings.Join(cfg.Paths, ", "))
	}
	if len(c.sources) == 0 {
		if err := c.readDir(Source, cfg.Sources); err != nil {
			return err
		}
	}
	if len(c.selected) == 0 {
		return fmt.Errorf("%w in %s or %s", ErrNoFiles, cfg.Sources.Path, cfg.Destinations.Path)
	}
	return nil
}

// readDir reads and selects the files of one kind. Defaults are read, but not selected.
func (c *checker) readDir(kind Kind, dir Dir) error {
	found := dir.read(c.dirs...)
	for _, file := range found.files {
		c.add(kind, file)
		if !found.defaults {
			c.selected[file.Path] = true
		} else if kind == Source {
			c.defaultSources = true
		}
	}
	return found.err
}

// readPath selects a file, the files of a directory, or those of the project whose root it is.
func (c *checker) readPath(path string, cfg CheckConfig) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	switch {
	case info.IsDir() && isFlowDir(path):
		return c.readFlowsWithProject(path, "", cfg)
	case !info.IsDir() && isFlowDir(filepath.Dir(path)):
		return c.readFlowsWithProject(filepath.Dir(path), path, cfg)
	}
	if err := c.readFlows(filepath.Join(path, FlowDir), ""); err != nil {
		return err
	}
	return c.readDefinitions(path, info.IsDir(), cfg.Sources.Path)
}

// readDefinitions is like readPath, but reads no flows.
func (c *checker) readDefinitions(path string, isDirectory bool, sourceDir string) error {
	sources := Dir{Path: filepath.Join(path, SourceDir), Optional: true}
	if isDir(filepath.Join(path, DestinationDir)) {
		return errors.Join(c.readDir(Source, sources), c.readDir(Destination, Dir{Path: filepath.Join(path, DestinationDir)}))
	}
	if isDir(sources.Path) { // destination files may be beside it
		if err := c.readDir(Source, sources); err != nil {
			return err
		}
	}
	dir := path
	if !isDirectory {
		dir = filepath.Dir(path)
	}
	files, err := c.readNeighbors(dir, isDirectory && !isDir(sources.Path))
	if err != nil {
		return err
	}
	if !isDirectory && !slices.ContainsFunc(files, func(f yamlfile.File) bool { return f.Path == path }) {
		files = append(files, yamlfile.Read(path))
	}
	for _, file := range files {
		c.add(kindOf(file, sourceDir), file)
		if isDirectory || file.Path == path || config.IsTestFile(path) && stem(file.Path) == testedStem(path) {
			c.selected[file.Path] = true
		}
	}
	return nil
}

// readNeighbors reads the files of dir. It adds the strays only if dir is meant for sources or destinations, as its
// name or isDedicated says. A single file may be anywhere, and the root of a project holds other things too.
func (c *checker) readNeighbors(dir string, isDedicated bool) ([]yamlfile.File, error) {
	if isDedicated || filepath.Base(dir) == SourceDir || filepath.Base(dir) == DestinationDir {
		return ReadDir(dir, c.dirs...)
	}
	return yamlfile.ReadDir(dir)
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// These keys identify a file even if it has syntax errors.
var (
	destinationKey = regexp.MustCompile(`(?m)^destination\s*:`)
	sourceKey      = regexp.MustCompile(`(?m)^(outbox|topic|created_by)\s*:`)
)

// kindOf returns the kind of a file by its directory or else by its content.
func kindOf(file yamlfile.File, sourceDir string) Kind {
	dir := filepath.Dir(file.Path)
	if filepath.Base(dir) == SourceDir || sameFile(dir, sourceDir) || sourceKey.Match(file.Data) && !destinationKey.Match(file.Data) {
		return Source
	}
	return Destination
}
