package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// version is a version of Ebb that can be measured.
type version struct {
	binary string // absolute path
	tree   string // directory with its Compose and destination files
}

// prepareVersions sets the versions that the options name. It builds them in dir.
func (o *options) prepareVersions(ctx context.Context, dir string) error {
	o.current = version{binary: o.ebb, tree: repository}
	if o.ebb == "" {
		o.current.binary = filepath.Join(dir, "ebb")
		if err := o.current.build(ctx); err != nil {
			return err
		}
	}
	if o.baselineRevision == "" {
		return nil
	}
	o.baseline = &version{binary: filepath.Join(dir, "ebb-baseline"), tree: filepath.Join(dir, "baseline")}
	if err := extractRevision(ctx, o.baselineRevision, o.baseline.tree); err != nil {
		return err
	}
	return o.baseline.build(ctx)
}

func (v version) build(ctx context.Context) error { return v.compile(ctx, "./cmd/ebb", v.binary) }

// handlerPackage is the program that serves the sample's Go handler outside `ebb up`.
const handlerPackage = "./consumers/inventory/cmd/inventory"

// hasHandler reports whether the version's sample has a Go handler. An old baseline has none.
func (v version) hasHandler() bool {
	_, err := os.Stat(filepath.Join(v.tree, handlerPackage))
	return err == nil
}

// compile builds one of the version's packages. binary must be an absolute path.
func (v version) compile(ctx context.Context, pkg, binary string) error {
	build := exec.CommandContext(ctx, "go", "build", "-C", v.tree, "-buildvcs=false", "-o", binary, pkg)
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // the image has no C library
	out, err := build.CombinedOutput()
	if err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return nil
}

// extractRevision creates dir with the repository's files at a Git revision.
func extractRevision(ctx context.Context, revision, dir string) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	archive := dir + ".tar"
	for _, command := range [][]string{
		{"git", "-C", repository, "archive", "--output", archive, revision},
		{"tar", "-x", "-f", archive, "-C", dir},
	} {
		out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("extract revision %s: %w\n%s", revision, err, out)
		}
	}
	return nil
}
