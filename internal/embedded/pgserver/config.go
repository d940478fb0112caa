package pgserver

import (
	"errors"
	"log/slog"
	"path/filepath"
)

// Role is the superuser of every server that this package creates.
const Role = "ebb"

// MinMajor is the oldest supported PostgreSQL major version.
const MinMajor = 14

// Config configures a Server. Only DataDir is required.
type Config struct {
	// DataDir holds all files of this server. It is created if it does not exist.
	DataDir string

	// Port is the TCP port on 127.0.0.1. Zero reuses the previous run's port or picks a free one,
	// and saves it in the data directory.
	Port int

	// OnFetch, if non-nil, is called before PostgreSQL is downloaded, which may take minutes.
	OnFetch func(version string)

	// Sync enables fsync so that commits survive power loss. Without it, they survive only process
	// crashes.
	Sync bool

	// Ephemeral removes the data directory when the server stops, even after kill -9 of this
	// process. It is intended for tests.
	Ephemeral bool

	// Fresh removes any existing cluster before starting, once no process is using it.
	Fresh bool

	// Settings are added to postgresql.conf and override the defaults of this package, except those
	// that its guarantees depend on.
	Settings map[string]string

	// Logger receives operational messages. The default is slog.Default.
	Logger *slog.Logger
}

func (c Config) withDefaults() (Config, error) {
	if c.DataDir == "" {
		return c, errors.New("pgserver: DataDir is required")
	}
	if c.OnFetch == nil {
		c.OnFetch = func(string) {}
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	var err error
	c.DataDir, err = filepath.Abs(c.DataDir)
	return c, err
}
