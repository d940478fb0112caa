package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// findSaga returns the saga that a command targets. It returns an error if several match, because
// the command is irreversible.
func findSaga(ctx context.Context, cfg inspect.StatusConfig, name string, match func(sagastore.SagaView) bool) (saga.ID, error) {
	views, err := inspect.Sagas(ctx, cfg, name)
	if err != nil {
		return saga.ID{}, err
	}
	key := views[0].Key()
	matches := views
	if len(views) > 1 {
		matches = slices.DeleteFunc(slices.Clone(views), func(v sagastore.SagaView) bool { return !match(v) })
	}
	switch len(matches) {
	case 0:
		return saga.ID{}, fmt.Errorf("%w: not found in any of the %d sagas of %s %s; see %s",
			saga.ErrNoStep, len(views), key.Type, escape(key.ID), suggest.ShowSaga(key.String()).Code())
	case 1:
		return saga.ParseID(matches[0].ID)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s has %d sagas; nothing was changed: specify a saga ID", key.Type, escape(key.ID), len(matches))
	for _, v := range matches {
		fmt.Fprintf(&b, "\n  %s  %s, version %d  %s", v.ID, v.EventType, v.Version, v.State)
		if v.Attention != "" {
			fmt.Fprintf(&b, "  attention: %s", escape(v.Attention))
		}
	}
	return saga.ID{}, cmderr.Usage(errors.New(b.String()))
}
