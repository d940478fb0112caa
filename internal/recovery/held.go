package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/recovery/republish"
)

// listHeld lists the source's held events.
func (out *StreamResult) listHeld(ctx context.Context, cfg Config) {
	if err := out.ListHeld(ctx, cfg.Store.DeadLetters, out.Source, out.Finished); err != nil {
		out.held = fmt.Errorf("source %s: %w", out.Source, err)
	}
}

// OnlyHeld reports whether the stream is recovered, except that events are held.
func (out *StreamResult) OnlyHeld() bool {
	_, held := errors.AsType[*republish.HeldError](out.held)
	return held && out.err == nil && out.failure == nil
}

// OnlyHeld reports whether everything is recovered, except that events are held.
func (r Result) OnlyHeld() bool {
	rest := r
	rest.Sources = slices.DeleteFunc(slices.Clone(r.Sources), (*StreamResult).OnlyHeld)
	return r.Err() != nil && rest.Err() == nil
}
