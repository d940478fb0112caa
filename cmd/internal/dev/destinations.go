package dev

import (
	"bytes"
	"io/fs"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/producer/sample/project"
)

// BundledFiles returns the sample's files in its directory sources or consumers, so that the binary
// runs anywhere.
func BundledFiles(dir string) []yamlfile.File {
	entries, _ := fs.ReadDir(project.Files, dir) // any other directory has no files
	var files []yamlfile.File
	for _, entry := range entries {
		path := dir + "/" + entry.Name()
		data, err := fs.ReadFile(project.Files, path)
		files = append(files, yamlfile.File{Path: path, Data: data, Err: err})
	}
	return files
}

// IsBundled reports whether a destination is one of the sample's, unchanged. A project that has started with the
// built-in sample has no file for it.
func IsBundled(s *config.Spec) bool {
	return slices.ContainsFunc(BundledFiles(apply.DestinationDir), func(f yamlfile.File) bool { return bytes.Equal(f.Data, s.Source) })
}

// simulatorLookup is like [services.Lookup], but the URLs of the bundled destinations default to the
// simulator. Other destinations get no default because the simulator responds to unknown calls with
// 404, which a rule could mistake for the real API's answer.
func simulatorLookup(simulatorURL string) config.Lookup {
	bundled := map[string]bool{}
	for _, name := range simulator.Destinations() {
		bundled[strings.ToUpper(name)+"_URL"] = true
	}
	out := services.Lookup()
	env := out.Env
	out.Env = func(name string) (string, bool) {
		if v, ok := env(name); ok || simulatorURL == "" || !bundled[name] {
			return v, ok
		}
		return simulatorURL, true
	}
	return out
}
