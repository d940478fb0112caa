package cdc_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

func TestReadLayout_TrustsOnlyValuesTakenAtTheInsert(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t))
	_, err := pool.Exec(t.Context(), `CREATE SCHEMA "Shop"; CREATE SEQUENCE "Shop".shared; CREATE SEQUENCE pooled INCREMENT 50`)
	require.NoError(t, err)
	for i, c := range []struct {
		id, at       string
		byID, byTime bool
	}{
		{id: "bigserial", at: "timestamptz DEFAULT now()", byID: true},
		{id: "bigint GENERATED ALWAYS AS IDENTITY", at: "timestamptz DEFAULT current_timestamp", byID: true},
		{id: `bigint DEFAULT nextval('"Shop".shared')`, at: "timestamptz", byID: true},
		{id: "bigint GENERATED ALWAYS AS IDENTITY (CACHE 20)", at: "timestamptz DEFAULT statement_timestamp()"},
		{id: "bigint DEFAULT nextval('pooled')", at: "timestamp DEFAULT clock_timestamp()"},
		{id: "bigint", at: "timestamptz DEFAULT clock_timestamp()", byTime: true},
	} {
		spec := &sources.Spec{Fields: sources.Fields{ID: sources.Field{Name: "id"}, Time: sources.Field{Name: "at"}}}
		spec.Outbox = &sources.Outbox{Table: fmt.Sprint("public.outbox", i)}
		_, err := pool.Exec(t.Context(), fmt.Sprintf("CREATE TABLE %s (id %s, at %s)", spec.Outbox.Table, c.id, c.at))
		require.NoError(t, err)
		layout, err := cdc.ReadLayout(t.Context(), pool, spec)
		require.NoError(t, err)
		require.Equal(t, c.byID, layout.OrderedByID(), c.id)
		require.Equal(t, c.byTime, layout.OrderedByTime(), c.at)
		warned := strings.Contains(fmt.Sprint(layout.Limitations()), "no column orders the rows")
		require.Equal(t, !c.byID && !c.byTime, warned, "%s, %s", c.id, c.at)
	}
}
