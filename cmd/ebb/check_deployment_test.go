package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestCheckDeployment_AcceptsOldRulesOnlyInUnchangedFiles(t *testing.T) {
	const source = "{ aggregate: trip, topic: trips, created_by: placed, canceled_by: dropped, unique_by: { placed: once } }"
	const problem = "unique_by is required for the cancel event dropped"
	dsn := testkit.DB(t, sagastore.Migrate)
	_, err := testkit.Pool(t, dsn).Exec(t.Context(), `INSERT INTO ebb.sources (aggregate, version, file, spec, topic, removed, applied_at)
		VALUES ('trip', 1, 'sources/trip.yaml', $1, 'trips', false, now())`, []byte(source))
	require.NoError(t, err)
	t.Setenv("EBB_DSN", dsn)
	t.Chdir(t.TempDir())
	flowtest.Files{
		"sources/trip.yaml":   source,
		"consumers/seat.yaml": "{ destination: seat, on: placed, handler: go }",
	}.Write(t, ".")

	status, stdout, stderr := ebb(t, "check", "--deployment=sources")
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, "warning: sources/trip.yaml:.* "+problem, stdout)

	status, _, stderr = ebb(t, "check")
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, problem)

	flowtest.Files{"sources/trip.yaml": source + " # edited"}.Write(t, ".")
	status, _, stderr = ebb(t, "check", "--deployment=sources")
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, problem)
}

func TestCheckDeployment_RejectsUsersThatWouldKeepEbbFromStarting(t *testing.T) {
	t.Setenv("EBB_DSN", testkit.DB(t, sagastore.Migrate))
	t.Setenv("EBB_USERS", "users.yaml")
	t.Chdir(t.TempDir())
	flowtest.Files{"sources/trip.yaml": "{ aggregate: trip, topic: trips }", "users.yaml": "users: [{ name: ada, role: admin }]"}.Write(t, ".")
	requireExit(t, exitOK, "check", "--deployment=destinations")

	flowtest.Files{"users.yaml": "users: [{ name: ada, role: amdin }]"}.Write(t, ".")
	status, _, stderr := ebb(t, "check", "--deployment=destinations")
	require.NotEqual(t, exitOK, status)
	require.Contains(t, stderr, "users[0].role")
}
