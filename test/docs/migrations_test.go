package docs

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/sample/postgres"
)

// frozen holds a checksum of every migration. Add a line for a new one, and never change a line:
// existing databases do not run a migration again. The first migrations include the DDL of package
// outbox, so a change to that DDL must keep the old text for them and add a migration.
var frozen = map[string]string{
	"ebb/migrations/0001_sagas.sql":                  "d1bebec9fdcaa21b",
	"ebb/migrations/0002_journal.sql":                "dd58637f3df72e64",
	"ebb/migrations/0003_supported_releases.sql":     "f3f743e8b8b8918c",
	"ebb/migrations/0004_refused_since.sql":          "c8e0e7c9d963396b",
	"ebb/migrations/0005_one_schema.sql":             "4b83482e83799e80",
	"ebb/migrations/0006_undo_queue.sql":             "4d556197decaaf9a",
	"ebb/migrations/0007_step_fields.sql":            "c52a3c7c916448cd",
	"ebb/migrations/0008_prior_rows.sql":             "7afbfe4e0d4d9e79",
	"ebb/migrations/0009_redone_steps.sql":           "a62d5550311fbcb2",
	"ebb/migrations/0010_condition_choices.sql":      "a1cc8586e4cd7d88",
	"ebb/migrations/0011_event_format.sql":           "fc8186695f48aba8",
	"ebb/migrations/0012_schemas_by_registry.sql":    "e5986264560173b5",
	"ebb/migrations/0013_executed_plans.sql":         "64285813efcfc650",
	"ebb/migrations/0014_search_any_case.sql":        "a1d32f8f5aba5ee3",
	"ebb/migrations/0015_operation_lanes.sql":        "c129a8df624b6aab",
	"ebb/migrations/0016_dead_letter_lookups.sql":    "41f5c28494a8bfad",
	"ebb/migrations/0017_release_0_4.sql":            "bf2f909ffa3fccfe",
	"ebb/migrations/0018_rechecks.sql":               "2472e20c0aef3842",
	"ebb/migrations/0019_undone_orders_stay.sql":     "17cbe787a9bbcd6d",
	"ebb/migrations/0020_declined_rows.sql":          "ba1ce098feed87cc",
	"ebb/migrations/0021_cancel_basis.sql":           "04e1c465997d8169",
	"ebb/migrations/0022_open_conflicts.sql":         "46446d221080c3d2",
	"orders/migrations/0001_orders.sql":              "0c107a1054ea7a05",
	"orders/migrations/0002_schemas.sql":             "17b4a317050a6905",
	"orders/migrations/0003_schemas_by_registry.sql": "4e7651c47ecf2502",
}

func TestMigrations_AreFrozen(t *testing.T) {
	t.Parallel()
	got := map[string]string{}
	for _, s := range []migrate.Schema{sagastore.Schema(names.Default), postgres.Schema()} {
		all, err := s.Migrations()
		require.NoError(t, err)
		for _, m := range all {
			got[s.Name+"/"+m.File] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(m.SQL)))
		}
	}
	require.Equal(t, frozen, got, "do not edit a released migration; add a new numbered file")
}

func TestRelease_IsThatOfTheChangelog(t *testing.T) {
	t.Parallel()
	latest := regexp.MustCompile(`(?m)^## (\d+\.\d+)\.`).FindStringSubmatch(read(t, "CHANGELOG.md"))[1]
	require.Equal(t, sagastore.Release, latest, `see "Releasing" in CONTRIBUTING.md`)
}
