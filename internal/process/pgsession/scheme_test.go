package pgsession_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

func TestParse_RecognizesOtherDatabases(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{
		"mysql://app:hunter2@db:3306/shop",
		"mysql://app:hunter2@db/shop?charset=utf8mb4", // also a valid keyword/value string
		"mysql+pymysql://app:hunter2@db/shop",
		"MariaDB://app:hunter2@db/shop",
		"jdbc:mysql://db/shop?password=hunter2",
		"r2dbc:mysql://app:hunter2@db/shop",
		"app:hunter2@tcp(db:3306)/shop?parseTime=true",
		"jdbc:oracle:thin:app/hunter2@db:1521/shop",
		"sqlserver://app:hunter2@db?database=shop",
		"mongodb+srv://app:hunter2@db/shop",
		"sqlite:shop.db",
	} {
		_, err := pgsession.Parse(dsn, "ebb")
		require.ErrorIs(t, err, pgsession.ErrOtherDatabase, dsn)
		require.NotContains(t, err.Error(), "hunter2")
		_, err = pgsession.Pool(dsn, "ebb", 1)
		require.ErrorIs(t, err, pgsession.ErrOtherDatabase, dsn)
	}
}

func TestParse_ExplainsURLsOfPostgreSQLDrivers(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{"jdbc:postgresql://db/shop?password=hunter2", "postgresql+psycopg://app:hunter2@db/shop"} {
		_, err := pgsession.Parse(dsn, "ebb")
		require.ErrorContains(t, err, "must start with postgres://")
		require.NotErrorIs(t, err, pgsession.ErrOtherDatabase)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestCheckScheme_AcceptsPostgreSQL(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{
		"", "postgres://mysql@db/shop", "postgresql://db", "host=db password=mysql://", "password=a@tcp(b)/ host=db",
	} {
		require.NoError(t, pgsession.CheckScheme(dsn), dsn)
	}
}
