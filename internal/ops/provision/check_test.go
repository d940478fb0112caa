package provision_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestCheck_ReportsMismatchAndMissingPrivileges(t *testing.T) {
	t.Parallel()
	owner := testkit.DB(t)
	role := testkit.Name(t, "reader")
	_, err := testkit.Pool(t, owner).Exec(t.Context(), `CREATE TABLE public.outbox (id int PRIMARY KEY, type text, payload json);
		INSERT INTO public.outbox VALUES (1, 'placed', '{"order": 7}');
		CREATE ROLE `+role+` LOGIN PASSWORD 'x';
		GRANT SELECT ON public.outbox TO `+role)
	require.NoError(t, err)
	reader, err := url.Parse(owner)
	require.NoError(t, err)
	reader.User = url.UserPassword(role, "x")
	spec, err := sources.Parse("b.yaml", []byte("aggregate: booking\noutbox: {table: public.outbox}\nfields: {key: $.booking}\n"))
	require.NoError(t, err)
	var cfg provision.Config
	cfg.DSN = reader.String()
	cfg.Slot = testkit.Name(t, "slot")

	err = provision.Check(t.Context(), cfg, spec).Err

	require.ErrorAs(t, err, new(*mapping.MismatchError))
	require.ErrorAs(t, err, new(*provision.PrivilegeError))
}
