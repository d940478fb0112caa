package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/project"
)

// errUnknownModule indicates that a project's Go code cannot be given this binary's version of Ebb.
var errUnknownModule = errors.New("this build of Ebb is not a published version, and cannot find its source: pass --clone DIR")

// findModule returns where a project gets Ebb's module: from the given clone, or else from where this binary came.
// It returns the zero value if that is unknown.
func findModule(clone string) (project.Module, error) {
	if clone != "" {
		if !project.IsClone(clone) {
			return project.Module{}, cmderr.Usage(fmt.Errorf("--clone %s is not a clone of Ebb: it has no go.mod for github.com/ebbline/ebb", clone))
		}
		return project.Module{Clone: clone}, nil
	}
	if releaseImage != "" {
		return project.Module{Version: release}, nil
	}
	// A build in a clone has a version too, which no proxy may know. Only a downloaded module has a checksum.
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Sum != "" {
		return project.Module{Version: info.Main.Version}, nil
	}
	return project.Module{Clone: ownClone()}, nil
}

// ownClone returns the clone in which this binary was built, or "" if that is unknown. Tests replace it.
var ownClone = func() string {
	// `go install ./cmd/ebb` records the path of this file. `make build` does not, but writes bin/ebb.
	_, source, _, _ := runtime.Caller(0)
	clone := filepath.Join(source, "../../..")
	if !filepath.IsAbs(source) {
		binary, _ := os.Executable()
		binary, _ = filepath.EvalSymlinks(binary)
		clone = filepath.Join(binary, "../..")
	}
	if !filepath.IsAbs(clone) || !project.IsClone(clone) {
		return ""
	}
	return clone
}
