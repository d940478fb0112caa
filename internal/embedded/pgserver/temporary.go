package pgserver

import (
	"context"
	"log/slog"
	"os"
)

// WithTemporary calls use with the connection string of a server that exists only during the call. The
// error is that of starting or stopping the server. onFetch is as in [Config].
func WithTemporary(ctx context.Context, onFetch func(version string), use func(dsn string)) (err error) {
	dir, err := os.MkdirTemp("", "ebb-test-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) // the server removes it only if it has started
	server, err := Start(ctx, Config{DataDir: dir, Ephemeral: true, OnFetch: onFetch, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer func() { err = server.Stop(context.WithoutCancel(ctx)) }()
	use(server.DSN("postgres"))
	return nil
}
