package dbidentity

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// ErrNotAdmitted means that a database may show orders as they were at the time of a backup.
var ErrNotAdmitted = errors.New("the orders in this database may be out of date")

// CheckAdmitted returns an error that wraps [ErrNotAdmitted] unless a service or a recovery has admitted this server instance,
// or the database was never used. Restoring a dump, a base backup or a snapshot makes a new instance, so this check needs no
// Kafka. The price is that it cannot tell a snapshot from a restart, until a service has compared the database with Kafka.
func CheckAdmitted(ctx context.Context, db pgsession.Database, ns names.Namespace) error {
	id, err := ReadIdentity(ctx, db)
	if err != nil {
		return err
	}
	if id == nil {
		return nil
	}
	if !id.Done {
		return fmt.Errorf("%w, because a recovery has not finished", ErrNotAdmitted)
	}
	server, err := ReadServer(ctx, db)
	if errors.Is(err, cdc.ErrStandby) { // as is a point-in-time restore until it is promoted
		return fmt.Errorf("%w, because its server is a standby and not the primary", ErrNotAdmitted)
	}
	if err != nil {
		return err
	}
	if !id.Server.same(server) {
		return fmt.Errorf("%w, because it was restored, failed over or copied, and has not been recovered", ErrNotAdmitted)
	}
	isNew, err := isNewInstance(ctx, db, ns, server)
	if err != nil {
		return err
	}
	if isNew {
		return fmt.Errorf("%w, because its server has restarted, and Ebb has to run before it can rule out a restore", ErrNotAdmitted)
	}
	return nil
}

// isNewInstance reports whether the database was last admitted on another server instance.
func isNewInstance(ctx context.Context, db pgsession.Database, ns names.Namespace, server Server) (isNew bool, err error) {
	err = db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.verified_topics WHERE topic = $1 AND instance <> $2)",
		ns.IdentityTopic(), server.instance()).Scan(&isNew)
	if err != nil {
		return false, fmt.Errorf("read ebb.verified_topics: %w", err)
	}
	return isNew, nil
}
