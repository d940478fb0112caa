package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDestinationList(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	status, stdout, stderr := ebb(t, "destination", "list", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `(?m)^crm +1 +order +ok +0 +1 +OrderCreated`, stdout)

	status, _, stderr = ebb(t, "destination", "pause", "crm", "--reason", "test", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	status, stdout, stderr = ebb(t, "destination", "list", "--json", "--dsn", c.dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `(?m)^\{"destination":"crm","version":1,"source":"order",.*"state":"paused","waiting":0,"parked":1,`, stdout)
}
