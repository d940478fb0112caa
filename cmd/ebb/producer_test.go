package main

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestProducer_IdlesUntilSampleIsRegistered(t *testing.T) {
	t.Parallel()
	var c producerCmd
	c.DSN, c.Ops = testkit.DB(t, sagastore.Migrate), "127.0.0.1:0"
	logs := &testkit.Log{}
	done := make(chan error, 1)
	go func() { done <- c.idle(&env{ctx: t.Context(), log: slog.New(slog.NewTextHandler(logs, nil))}) }()
	testkit.Eventually(t, func() (bool, string) { return strings.Contains(logs.String(), "listening"), logs.String() })
	require.Empty(t, done)
	require.NoError(t, testkit.OrderSource(t.Context(), c.DSN))
	require.NoError(t, testkit.Receive(t, done, "the producer to stop idling"))
}
