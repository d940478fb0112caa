package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// CheckVariable names the project whose files a program checks against its handlers, instead of running.
const CheckVariable = "EBB_CHECK_FILES"

// Find returns the handler that serves a destination, under its own name or another. latest holds the registered versions or,
// before a deployment, the result of [destinations.AfterApplying].
func (h *Handlers) Find(latest map[string]*sagastore.Version, destination string) (handler gocall.Handler, found bool) {
	for _, name := range destinations.HandlerNames(latest, destination) {
		if handler, ok := h.ByName[name]; ok {
			return handler, true
		}
	}
	return gocall.Handler{}, false
}

// CheckFiles returns an error for each file of a project that does not fit its handler, or reads a field that the output of
// a handler lacks.
func (h *Handlers) CheckFiles(latest map[string]*sagastore.Version, files []*config.Spec) error {
	var errs []error
	for _, file := range files {
		handler, found := h.Find(latest, file.Name)
		if found && file.Handler {
			errs = append(errs, handler.CheckFile(file), handler.CheckReaders(file, files))
		}
	}
	return errors.Join(errs...)
}

// RequireFiles returns an error for each handler that would serve no destination.
func (h *Handlers) RequireFiles(latest map[string]*sagastore.Version) error {
	var errs []error
	for _, name := range h.unused(latest) {
		errs = append(errs, fmt.Errorf("no destination file has `destination: %s` and `handler: go`", name))
	}
	return errors.Join(errs...)
}

// unused returns the names of the handlers that serve no destination.
func (h *Handlers) unused(latest map[string]*sagastore.Version) []string {
	usable := UsableNames(latest)
	return slices.DeleteFunc(h.Names(), func(name string) bool { return slices.Contains(usable, name) })
}

// UsableNames returns the sorted names under which a handler serves a Go destination. That includes a removed destination, which
// needs its handler until it has made its last call.
func UsableNames(latest map[string]*sagastore.Version) []string {
	var names []string
	for name, v := range latest {
		if destinations.IsHandler(v) {
			names = append(names, destinations.HandlerNames(latest, name)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
