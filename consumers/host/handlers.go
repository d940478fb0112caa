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
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// addHandlers sets up the state that the handlers of this process share.
func (h *host) addHandlers(g *lifecycle.Group) {
	h.hung = cmp.Or(h.hung, new(gocall.Hung))
	h.locks = gocall.NewLocks(h.session.Env)
	stopping, stop := context.WithCancel(context.Background())
	h.stopping = stopping
	h.session.OnClose(h.locks.Close)
	h.ops.Check("handlers", h.checkRegistered)
	h.ops.Check("handler calls", func(context.Context) error { return h.hung.Err() })
	g.Add("handlers", func(ctx context.Context) error {
		if err := h.checkRegistered(ctx); err != nil {
			h.session.Logger.WarnContext(ctx, "the destination files do not match the handlers", "error", err)
		}
		<-ctx.Done()
		stop()
		return nil
	})
}

// newReporter returns a reporter that tells `ebb status` that a destination's handler is served. The
// process's own heartbeat reports any failures.
func (h *host) newReporter(destination string) *heartbeat.Reporter {
	return &heartbeat.Reporter{
		Env:      h.session.Env,
		Service:  heartbeat.Handlers([]string{destination}),
		Failures: func() []string { return nil },
	}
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

// checkRegistered fails if a handler has no destination file, or another file reads a field that its output lacks.
func (h *host) checkRegistered(ctx context.Context) error {
	versions, err := h.session.Store.Registry.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(h.Handlers)) {
		declared := latest[name] != nil && destinations.IsHandler(latest[name])
		if !declared && !h.BuiltIn {
			err = errors.Join(err, fmt.Errorf("no destination file with `destination: %s` and `handler: go` is registered", name))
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
	for _, name := range destinations.HandlerNames(latest, file.Name) {
		if handler, ok := h.Handlers[name]; ok && file.Handler {
			return handler, true
		}
	}
	return gocall.Handler{}, false
}

// handlerFor returns the caller for a destination, or nil if this process has no handler for it. It fails if the
// file does not fit the handler, so that the destination's steps wait.
func (h *host) handlerFor(ctx context.Context, d destinations.Destination) (*gocall.Caller, error) {
	if !d.File.Handler || len(h.Handlers) == 0 {
		return nil, nil
	}
	versions, err := h.session.Store.Registry.Versions(ctx)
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
	return &gocall.Caller{Handler: handler, Locks: h.locks, Abandon: h.abandonAfter(cmp.Or(h.grace, d.File.Timeout)), Hung: h.hung}, nil
}
