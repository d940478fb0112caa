package testkit

import (
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
)

// Env returns the environment of a process in the default namespace that discards its logs. pool is
// nil if the test needs no database.
func Env(pool *pgxpool.Pool, brokers ...string) process.Env {
	env := process.Env{
		Pool:   pool,
		Kafka:  process.Kafka{Brokers: brokers},
		Slot:   names.Default.Slot(),
		Logger: slog.New(slog.DiscardHandler),
	}
	if pool != nil {
		env.DSN = pool.Config().ConnString()
	}
	return env
}
