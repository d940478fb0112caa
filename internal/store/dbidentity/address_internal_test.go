package dbidentity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

func TestFormatAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ dsn, deployment, want string }{
		{"postgres://pipeline:secret@db:5432/ebb?sslmode=prefer", "", "db:5432/ebb"},
		{"host=DB port=5432 dbname=ebb user=cdc sslmode=disable", "", "db:5432/ebb"},
		{"postgres://ebb@db:6432/other", "shop", "db:6432/other in deployment shop"},
		{"postgres://ebb@b:5433,a:5432/ebb?target_session_attrs=read-write", "", "a:5432,b:5433/ebb"},
		{"postgres://ebb@[::1]:5432/ebb", "", "[::1]:5432/ebb"},
	} {
		cfg, err := pgsession.Parse(c.dsn, "test")
		require.NoError(t, err)
		require.Equal(t, c.want, formatAddress(&cfg.Config, c.deployment), c.dsn)
	}
}
