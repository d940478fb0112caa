package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDestinationList(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	status, stdout, stderr := ebb(t, "destination", "list", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `(?m)^crm +1 +order +Up +0 +1 +OrderCreated`, stdout)

	status, _, stderr = ebb(t, "destination", "pause", "crm", "--reason", "test", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	status, stdout, stderr = ebb(t, "destination", "list", "--json", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `(?m)^\{"destination":"crm","version":1,"source":"order",.*"waiting":0,"parked":1,.*"health":"paused"`, stdout)

	status, stdout, stderr = ebb(t, "destination", "show", "crm", "--json", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	var shown inspect.DestinationDetail
	require.NoError(t, json.Unmarshal([]byte(stdout), &shown))
	require.Len(t, shown.Causes, 1)
	require.Equal(t, inspect.DestinationPaused, shown.Causes[0].Code)
	require.Equal(t, suggest.ResumeDestination("crm").Args(), shown.Causes[0].Fix.Args)
}

func TestShow_PrintsStateAndRegisteredFile(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	for command, want := range map[string]string{
		"destination show crm": `(?s)^destination crm, version 1, .*source: order.*0 waiting, 1 needs action.*\n\ndestination: crm\n`,
		"source show order":    `(?s)^source order, version 1, .*topic: outbox.event.order.*destinations: [^\n]*crm.*aggregate: order`,
	} {
		status, stdout, stderr := ebb(t, append(strings.Fields(command), "--dsn", c.dsn)...)
		require.Equal(t, exitOK, status, stderr)
		require.Regexp(t, want, stdout)
	}
	for _, kind := range []string{"destination", "source"} {
		status, _, stderr := ebb(t, kind, "show", "nobody", "--dsn", c.dsn)
		require.Equal(t, exitNotFound, status, stderr)
	}
}

func TestDestinationPause_RefusesADurationThatIsNotPositive(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--for=0s", "--for=-1m"} {
		status, _, stderr := ebb(t, "destination", "pause", "crm", flag, "--reason", "test", "--dsn", "postgres://"+unreachableAddr+"/ebb")
		require.Equal(t, exitUsage, status, stderr)
		require.Contains(t, stderr, "--for must be positive")
	}
}
