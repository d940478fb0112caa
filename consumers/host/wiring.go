package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// CheckVariable names the project whose files a program checks against its handlers, instead of running.
const CheckVariable = "EBB_CHECK_FILES"

// NamesOf returns the names under which a handler may serve a file, in the order of preference.
func NamesOf(file *config.Spec) []string { return slices.Concat([]string{file.Name}, file.RenamedFrom) }

// CheckFiles returns an error for each file of a project that does not fit its handler, or reads a field that the output of
// a handler lacks.
func (h *Handlers) CheckFiles(files []*config.Spec) error {
	var errs []error
	for _, file := range files {
		handler, found := h.Find(NamesOf(file))
		if found && file.Handler {
			errs = append(errs, handler.CheckFile(file), handler.CheckReaders(file, files))
		}
	}
	return errors.Join(errs...)
}

// RequireFiles returns an error for each handler that neither the files nor the registered versions declare. A removed
// destination has no file, but needs its handler until it has made its last call.
func (h *Handlers) RequireFiles(files []*config.Spec, registered map[string]*sagastore.Version) error {
	var errs []error
	for _, name := range h.Names() {
		declares := func(file *config.Spec) bool { return file.Handler && slices.Contains(NamesOf(file), name) }
		isRegistered := registered[name] != nil && destinations.IsHandler(registered[name])
		if !isRegistered && !slices.ContainsFunc(files, declares) {
			errs = append(errs, fmt.Errorf("no destination file has `destination: %s` and `handler: go`", name))
		}
	}
	return errors.Join(errs...)
}
