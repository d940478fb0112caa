package main

import (
	"cmp"
	"runtime/debug"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/project"
)

// The linker sets these variables.
var (
	// release is the version that the build was given, such as v0.3.0 or the output of git describe.
	release = ""
	// releaseImage is the name and tag of this version's image. It is empty unless the version is published.
	releaseImage = ""
)

// image returns the container image that a project's separate services use: the published one, or else the one that
// `make image` builds.
func image() string { return cmp.Or(releaseImage, project.LocalImage) }

func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return formatVersion(release, info)
}

// formatVersion returns the release or else the module version, followed by the commit and whether
// the working tree was modified. Go records none of these with `go run` or -buildvcs=false.
func formatVersion(release string, info *debug.BuildInfo) string {
	module := strings.TrimSuffix(info.Main.Version, "+dirty")
	if module == "(devel)" {
		module = ""
	}
	var commit, modified string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(len(s.Value), 12)]
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = ", modified"
		}
	}
	name := cmp.Or(release, module, "development build")
	switch {
	case commit != "":
		return name + " (commit " + commit + modified + ")"
	case release == "" && module == "":
		return name + " (commit unknown)"
	}
	return name
}
