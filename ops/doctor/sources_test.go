package doctor_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/doctor"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRun_ChecksEachSource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.cfg.Connect = ""
	b.cfg.CDCRole = "pg_monitor"
	dir := t.TempDir()
	dsn := testkit.DB(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "dsn"), []byte(dsn), 0o600))
	const table = `CREATE TABLE public."Events" (id int, aggregateid text, type text, payload text)`
	b.exec(table)
	_, err := testkit.Pool(t, dsn).Exec(t.Context(), table+"; CREATE PUBLICATION "+b.cfg.Slot+`_remote FOR TABLE public."Events"`)
	require.NoError(t, err)
	for _, text := range []string{
		"aggregate: local\noutbox: {table: public.Events}\nfields: {time: at}",
		"aggregate: remote\noutbox: {table: public.Events, database: '${file:" + dir + "/dsn}'}",
		"aggregate: trip\ntopic: Trips\ncreated_by: Booked",
		"aggregate: unset\noutbox: {table: public.Events, database: '${file:" + dir + "/none}'}",
	} {
		spec, err := sources.Parse("file.yaml", []byte(text))
		require.NoError(t, err)
		b.cfg.Sources = append(b.cfg.Sources, &sources.Version{Spec: spec, Number: 1})
	}
	all := b.runChecks()
	for _, want := range []doctor.Finding{
		{Where: "source local", ID: "source.mapping", Level: doctor.Error, What: "column at (fields.time) does not exist"},
		{Where: "source local", ID: "role.select", Level: doctor.Error, Fix: `GRANT SELECT ON "public"."Events" TO "pg_monitor"`},
		{Where: "source remote", ID: "slot.missing", Level: doctor.Error, Fix: "ebb recover --source remote"},
		{Where: "source remote", ID: "source.relay", Level: doctor.Error, What: "ebb recover --source remote"},
		{Where: "source trip", ID: "source.topic", Level: doctor.Error},
		{Where: "source trip", ID: "source.unused", Level: doctor.Warn},
		{Where: "source unset", ID: "source", Level: doctor.Skip, What: "not checked"},
	} {
		i := slices.IndexFunc(all, func(f doctor.Finding) bool { return f.Where == want.Where && f.ID == want.ID })
		require.NotEqual(t, -1, i, "%+v is not in:\n%s", want, text(all))
		require.Equal(t, want.Level, all[i].Level, want)
		require.Contains(t, all[i].What, want.What)
		require.Contains(t, all[i].Fix, want.Fix)
	}
}
