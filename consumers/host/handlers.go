package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/consumers/gocall"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/store/sagastore"
)

// addHandlers sets up the state that the handlers of this process share.
func (h *host) addHandlers(g *lifecycle.Group) {
	h.locks = gocall.NewLocks(h.session.Env)
	stopping, stop := context.WithCancel(context.Background())
	h.stopping = stopping
	h.session.OnClose(h.locks.Close)
	h.ops.Check("handlers", h.checkRegistered)
	h.ops.Check("handler calls", func(context.Context) error { return h.hung.Err() })
	g.Add("handlers", func(ctx context.Context) error {
		if err := h.checkRegistered(ctx); err != nil {
			h.session.Logger.WarnContext(ctx, "waiting for destination files", "error", err)
		}
		<-ctx.Done()
		stop()
		return nil
	})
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

// checkRegistered fails if a handler has no matching destination file.
func (h *host) checkRegistered(ctx context.Context) error {
	versions, err := h.session.Store.Registry.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(h.Handlers)) {
		if v := latest[name]; v == nil || !destinations.IsHandler(v) {
			err = errors.Join(err, fmt.Errorf("no destination file with `destination: %s` and `handler: go` is registered", name))
		}
	}
	return err
}

// handlerFor returns this process's handler for a destination or one of its other names, or nil.
func (h *host) handlerFor(ctx context.Context, d destinations.Destination) (*gocall.Caller, error) {
	if !d.File.Handler || len(h.Handlers) == 0 {
		return nil, nil
	}
	versions, err := h.session.Store.Registry.Versions(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range destinations.HandlerNames(sagastore.Latest(versions), d.File.Name) {
		handler, ok := h.Handlers[name]
		switch {
		case !ok:
			continue
		case d.Removed: // its file can no longer be corrected
		case handler.Find != nil && !d.File.Rules.Lookup:
			return nil, errors.New("the handler implements Find: add `find: true` to the destination file")
		case handler.Find == nil && d.File.Rules.Lookup:
			return nil, errors.New("the destination file sets `find`, but the handler does not implement consumers.Finder")
		}
		return &gocall.Caller{Handler: handler, Locks: h.locks, Abandon: h.abandonAfter(cmp.Or(h.grace, d.File.Timeout)), Hung: h.hung}, nil
	}
	return nil, nil
}
