package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// The model replays only the events that some destination has received.
func TestJoinNew_ParksACreateThatFollowsItsCancel(t *testing.T) {
	t.Parallel()
	var a saga.Aggregate
	env := saga.Env{Now: 1}
	a.Cancel(env, saga.CancelLimit(1), "canceled")
	create := saga.Event{ID: eventID(0), Kind: saga.Create, Version: 2}
	require.NoError(t, a.JoinNew(env, create, saga.Planned{Dest: "pay", Rules: &saga.Rules{}}))
	require.Equal(t, saga.ReasonCanceledFirst, a.Find(create.ID).Step("pay", saga.Do).Code)
}

func TestJoinNew_SendsAnOrderThatWasPlacedAgain(t *testing.T) {
	t.Parallel()
	var a saga.Aggregate
	env := saga.Env{Now: 1}
	a.Cancel(env, saga.CancelLimit(2), "canceled")
	create := saga.Event{ID: eventID(0), Kind: saga.Create, Version: 3, FollowsCanceledCreate: true}
	require.NoError(t, a.JoinNew(env, create, saga.Planned{Dest: "pay", Rules: &saga.Rules{}}))
	require.Equal(t, saga.Ready, a.Find(create.ID).Step("pay", saga.Do).State)
}
