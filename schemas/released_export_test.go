package schemas

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"

	"github.com/ebbline/ebb/internal/process/names"
)

// releasedFiles holds the released schemas as released/SUBJECT/vN.avsc. Existing files are never
// changed or removed.
//
//go:embed released/*/*.avsc
var releasedFiles embed.FS

// AllEvents returns every event type that has a file in avsc.
var AllEvents = sync.OnceValue(func() *Contract {
	return MustContract(avscFiles, append([]Topic{orderTopic}, ownTopics...)...)
})

// Release is a released version of a subject's schema.
type Release struct {
	Version int    // 1, 2, …
	Schema  string // Avro schema, JSON text
}

// Releases returns the released versions of a subject, oldest first, or nil for an unknown subject.
func Releases(subject string) []Release { return releases()[subject] }

// releases reads the embedded files once. It panics if they are invalid, which can only be a
// programming error.
var releases = sync.OnceValue(func() map[string][]Release {
	all, err := readReleases(releasedFiles, "released")
	if err != nil {
		panic(err)
	}
	return all
})

// CheckReleased checks the schema of every Ebb event type against all its released versions, in
// both directions. The rules are stricter than FULL_TRANSITIVE (see [Evolves]). It returns a joined
// error with an [IncompatibleError] or [UnreleasedError] for each failing schema.
func CheckReleased() error {
	var errs []error
	known := map[string]bool{}
	for _, m := range AllEvents().messages {
		known[m.Subject(names.Default)] = true
		errs = append(errs, CheckReleases(m.Subject(names.Default), Releases(m.Subject(names.Default)), m.Schema))
	}
	for subject := range releases() {
		if !known[subject] {
			errs = append(errs, fmt.Errorf("subject %s has released versions but no event type; readers of its records still need it", subject))
		}
	}
	return errors.Join(errs...)
}

// WriteReleases writes a new version to dir for every schema that differs from its latest release,
// and returns the new paths. If any schema is incompatible with its releases, it writes nothing and
// returns a joined error with one [IncompatibleError] per conflict.
func WriteReleases(dir string) ([]string, error) {
	all, err := readReleases(os.DirFS(dir), ".")
	if err != nil {
		return nil, err
	}
	var conflicts []error
	news := map[string]string{}
	for _, m := range AllEvents().messages {
		err := CheckReleases(m.Subject(names.Default), all[m.Subject(names.Default)], m.Schema)
		var missing *UnreleasedError
		switch {
		case errors.As(err, &missing):
			news[filepath.Join(dir, m.Subject(names.Default), fmt.Sprintf("v%d.avsc", missing.Version))] = m.Schema
		case err != nil:
			conflicts = append(conflicts, err)
		}
	}
	if len(conflicts) > 0 {
		return nil, errors.Join(conflicts...)
	}
	return writeAll(news)
}

func writeAll(files map[string]string) ([]string, error) {
	var written []string
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return written, err
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			return written, err
		}
		written = append(written, name)
	}
	return written, nil
}

// readReleases reads the SUBJECT/vN.avsc files. Each subject's versions must be consecutive.
func readReleases(files fs.FS, root string) (map[string][]Release, error) {
	out := map[string][]Release{}
	subjects, err := fs.ReadDir(files, root)
	if err != nil {
		return nil, fmt.Errorf("released schemas: %w", err)
	}
	for _, d := range subjects {
		subject := d.Name()
		versions, err := fs.ReadDir(files, path.Join(root, subject))
		if err != nil {
			return nil, fmt.Errorf("released schemas: %w", err)
		}
		for v := 1; v <= len(versions); v++ {
			text, err := fs.ReadFile(files, path.Join(root, subject, fmt.Sprintf("v%d.avsc", v)))
			if err != nil {
				return nil, fmt.Errorf("released schemas: %s has %d files, which should be v1.avsc to v%d.avsc: %w",
					subject, len(versions), len(versions), err)
			}
			out[subject] = append(out[subject], Release{v, string(text)})
		}
	}
	return out, nil
}

// UnreleasedError reports that a schema differs from the latest release of its subject.
type UnreleasedError struct {
	Subject string
	Version int // the next version number
}

func (e *UnreleasedError) Error() string {
	return fmt.Sprintf("schema for subject %s is not released; if the change is intended, "+
		"run `go test ./schemas -run Released -update` and commit schemas/released/%s/v%d.avsc", e.Subject, e.Subject, e.Version)
}

func compact(schema string) (string, error) {
	var b bytes.Buffer
	err := json.Compact(&b, []byte(schema))
	return b.String(), err
}
