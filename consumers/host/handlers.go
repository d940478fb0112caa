package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Handlers holds the Go handlers of a process. One value must serve all of its sessions, because a call can outlive its session.
type Handlers struct {
	// ByName holds the handlers by destination.
	ByName map[string]gocall.Handler
	// MayBeUnused says that a handler without a destination file is no error, because it is part of the ebb command.
	MayBeUnused bool

	hung gocall.Hung
}

// Names returns the sorted destinations of the handlers. h may be nil.
func (h *Handlers) Names() []string {
	if h == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(h.ByName))
}

// addHandlers sets up the state that the handlers of this session share.
func (h *host) addHandlers(g *lifecycle.Group) error {
	if h.Handlers.hung.Running() { // the call has lost its lock, so only an exit keeps it from overlapping with the next attempt
		return errors.New("cannot resume after the recovery, because an earlier handler call has not returned")
	}
	h.locks = gocall.NewLocks(h.session.Env)
	stopping, stop := context.WithCancel(context.Background())
	h.stopping = stopping
	h.session.OnClose(h.locks.Close)
	h.ops.Check("handlers", h.checkRegistered)
	h.ops.Check("handler calls", func(context.Context) error { return h.Handlers.hung.Err() })
	g.Add("handlers", func(ctx context.Context) error {
		h.warnIfUnfit(ctx)
		<-ctx.Done()
		stop()
		return nil
	})
	return nil
}

// abandonAfter returns a channel that is closed shortly after grace has passed in a shutdown. The
// worker cancels calls by then, except those of a replaced file version.
func (h *host) abandonAfter(grace time.Duration) <-chan struct{} {
	abandon := make(chan struct{})
	context.AfterFunc(h.stopping, func() {
		time.AfterFunc(grace+time.Second, func() { close(abandon) })
	})
	return abandon
}

func (h *host) warnIfUnfit(ctx context.Context) {
	versions, err := h.session.Store.Definitions.Versions(ctx)
	if err != nil { // the readiness check tries again
		return
	}
	if err := h.checkVersions(versions); err != nil {
		h.session.Logger.WarnContext(ctx, "the destination files do not match the handlers", "error", err)
	}
}

func (h *host) checkRegistered(ctx context.Context) error {
	versions, err := h.session.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	return h.checkVersions(versions)
}

// checkVersions fails if a handler has no registered destination, or another file reads a field that its output lacks.
func (h *host) checkVersions(versions []*sagastore.Version) (err error) {
	latest := sagastore.Latest(versions)
	if !h.Handlers.MayBeUnused {
		for _, name := range h.Handlers.unused(latest) {
			err = errors.Join(err, fmt.Errorf("no Go destination %[1]s is registered; "+
				"run `ebb apply` with a file that has `destination: %[1]s` and `handler: go`", name))
		}
	}
	files := destinations.ActiveSpecs(versions)
	for _, file := range files {
		if handler, ok := h.handlerOf(file, latest); ok {
			err = errors.Join(err, handler.CheckReaders(file, files))
		}
	}
	return err
}

// handlerOf returns this process's handler for a destination, under its own name or another.
func (h *host) handlerOf(file *config.Spec, latest map[string]*sagastore.Version) (gocall.Handler, bool) {
	if !file.Handler {
		return gocall.Handler{}, false
	}
	return h.Handlers.Find(latest, file.Name)
}

// handlerFor returns the caller for a destination, or nil if this process has no handler for it. It fails if the
// file does not fit the handler, so that the destination's steps wait.
func (h *host) handlerFor(ctx context.Context, d destinations.Destination) (*gocall.Caller, error) {
	if !d.File.Handler || h.Handlers == nil {
		return nil, nil
	}
	versions, err := h.session.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	handler, ok := h.handlerOf(d.File, sagastore.Latest(versions))
	if !ok {
		return nil, nil
	}
	if !d.Removed { // the file of a removed destination can no longer be corrected
		if err := handler.CheckFile(d.File); err != nil {
			return nil, err
		}
	}
	abandon := h.abandonAfter(cmp.Or(h.Grace, d.File.Timeout))
	return &gocall.Caller{Handler: handler, Locks: h.locks, Abandon: abandon, Hung: &h.Handlers.hung}, nil
}
