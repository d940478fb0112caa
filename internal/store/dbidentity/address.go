package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// formatAddress returns the address of a connection, such as "db-a:5432,db-b:5432/ebb in deployment shop".
func formatAddress(conn *pgconn.Config, deployment string) string {
	address := pgsession.FormatAddress(conn)
	if deployment == "" {
		return address
	}
	return address + " in deployment " + deployment
}

// address returns the address of this process. The checker must be connected.
func (c *Checker) address() string {
	return formatAddress(&c.conn.Config().Config, c.cfg.Deployment)
}

// compareWithAddress is like compare, and also applies checkAddress. An unknown address takes precedence over
// the mismatches that a recovery repairs, because this process must not run that recovery.
func (c *Checker) compareWithAddress(ctx context.Context, server Server, id *Identity, known *identityRecord, topic uuid.UUID) error {
	mismatch := c.compare(server, id, known, topic)
	if rejected, ok := errors.AsType[*RejectedError](mismatch); ok && !rejected.AwaitsRecovery() {
		return mismatch
	}
	if err := c.checkAddress(ctx, server, *id); err != nil {
		return err
	}
	return mismatch
}

// checkAddress rejects a server instance that no service has admitted, unless this process has a stored address.
func (c *Checker) checkAddress(ctx context.Context, server Server, id Identity) error {
	address := c.address()
	if c.cfg.EmbeddedPostgres || len(id.Addresses) == 0 || slices.Contains(id.Addresses, address) {
		return nil
	}
	isNew, err := isNewInstance(ctx, c.conn, c.cfg.Namespace, server)
	if err != nil {
		return err
	}
	if !isNew {
		return nil
	}
	return reject(OtherAddress, "this database may be a copy: its server is new or has restarted, and this process reaches it at %s, "+
		"while Ebb's services have used %s", address, strings.Join(id.Addresses, " and "))
}

// saveAddress stores the address of an admitted service. A command stores none, because the address of a tunnel,
// such as localhost:5432, may lead to a copy tomorrow.
func (c *Checker) saveAddress(ctx context.Context, id Identity) error {
	c.mu.Lock()
	isService := c.isService
	c.mu.Unlock()
	address := c.address()
	if !isService || c.cfg.EmbeddedPostgres || slices.Contains(id.Addresses, address) {
		return nil
	}
	_, err := c.conn.Exec(ctx, `UPDATE ebb.database_identities SET addresses = array_append(addresses, $2::text)
		WHERE number = $1 AND $2::text <> ALL (addresses)`, id.Number, address)
	if err != nil {
		return fmt.Errorf("store the address of this service: %w", err)
	}
	return nil
}

// addressesAfter returns the addresses of the identity that a recovery begins. A takeover drops the earlier ones,
// because they may lead to the database that it replaces.
func (c *Checker) addressesAfter(s State, p Plan) []string {
	switch {
	case c.cfg.EmbeddedPostgres:
		return []string{}
	case p.Takeover, s.Identity == nil:
		return []string{c.address()}
	}
	return s.Identity.Addresses
}
