package connector

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/sources"
)

// Halt stops a connector, and returns when its tasks have ended and so released the slot. It returns a
// [*NotFoundError] if the connector does not exist.
func Halt(ctx context.Context, client *Client, name string) error {
	if _, err := client.Config(ctx, name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, TransitionTimeout)
	defer cancel()
	return StopAndWait(ctx, client, name)
}

// CreateHalted creates the missing connector of a source without starting it. dsn is as for [ApplySource].
func CreateHalted(ctx context.Context, client *Client, s Settings, dsn string, v *sources.Version) error {
	created, err := ApplySource(ctx, client, s, dsn, v, ApplyOptions{Stopped: true})
	if err != nil {
		return fmt.Errorf("create connector %s: %w", created.Name, err)
	}
	return Halt(ctx, client, created.Name) // a new connector has no status at first
}

// HasAddress reports whether a source's connector is configured with the host, port and database that
// the source's connection string has now. It is always true of a table in Ebb's database.
func HasAddress(ctx context.Context, client *Client, name string, spec *sources.Spec) (bool, error) {
	if spec.Outbox.Database == "" {
		return true, nil
	}
	dsn, err := spec.Outbox.DSN("")
	if err != nil {
		return false, err
	}
	want, err := databaseOptions(dsn)
	if err != nil {
		return false, fmt.Errorf("outbox.database: %s %w", spec.Outbox.Database, err)
	}
	have, err := client.Config(ctx, name)
	if err != nil {
		return false, err
	}
	for _, key := range []string{"database.hostname", "database.port", "database.dbname"} {
		if have[key] != want[key] {
			return false, nil
		}
	}
	return true, nil
}

// RestartOrResume restarts a connector and its task, or resumes it if it is halted. It reports
// whether the connector was resumed.
func RestartOrResume(ctx context.Context, client *Client, name string) (resumed bool, err error) {
	status, err := client.Status(ctx, name)
	if err != nil {
		return false, err
	}
	if !status.Halted() {
		return false, client.Restart(ctx, name, false)
	}
	if err := client.Resume(ctx, name); err != nil {
		return false, err
	}
	if status.Failure() != "" {
		return true, client.Restart(ctx, name, false)
	}
	return true, nil
}
