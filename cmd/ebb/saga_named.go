package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// sagaMeant returns the saga that a command targets. It returns an error if several match, because
// the command is irreversible.
func sagaMeant(ctx context.Context, store *sagastore.Store, name string, has func(sagastore.SagaView) bool) (saga.ID, error) {
	views, err := inspect.Sagas(ctx, store, name)
	if err != nil {
		return saga.ID{}, err
	}
	meant := views
	if len(views) > 1 {
		meant = slices.DeleteFunc(slices.Clone(views), func(v sagastore.SagaView) bool { return !has(v) })
	}
	switch len(meant) {
	case 0:
		return saga.ID{}, fmt.Errorf("%w: not found in any of the %d sagas of order %s; see `ebb saga show %s`", saga.ErrNoStep, len(views), plain(name), plain(name))
	case 1:
		return saga.ParseID(meant[0].ID)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "order %s has %d sagas; nothing was changed: specify a saga ID", plain(name), len(meant))
	for _, v := range meant {
		fmt.Fprintf(&b, "\n  %s  %s, version %d  %s", v.ID, v.EventType, v.Version, v.State)
		if v.Attention != "" {
			fmt.Fprintf(&b, "  attention: %s", plain(v.Attention))
		}
	}
	return saga.ID{}, cmderr.Usage(errors.New(b.String()))
}
