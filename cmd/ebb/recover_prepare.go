package main

import (
	"errors"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// migrate applies the migrations that a backup from before an upgrade lacks. Unlike `ebb admin migrate`, it
// leaves the slot and the publication to the recovery, which can also replace them.
func (c *recoverCmd) migrate(e *env) error {
	pool, err := e.dialer(c.connFlags).Pool(e.ctx, 1)
	if err != nil {
		return err
	}
	defer pool.Close()
	missing, err := pgsession.MissingTables(e.ctx, pool, []string{"ebb.database_identities"})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return c.setUpEmptyDatabase(e)
	}
	schema := sagastore.Schema(c.Namespace)
	err = schema.Check(e.ctx, pool)
	// With --source, the services may be running, and a newer CLI must not upgrade their database.
	if c.DryRun || c.Source != "" || !cmderr.Is[*migrate.PendingError](err) {
		return err
	}
	// Only the current schema can be read, so this precedes the check that the database is the right one.
	e.log.WarnContext(e.ctx, "applying the migrations that the database lacks; they remain even if it is then rejected")
	return schema.Up(e.ctx, c.DSN)
}

// setUpEmptyDatabase creates Ebb's tables, but only for a takeover. If Kafka is empty too, nothing would tell the
// result from a new installation, although the operator may only have forgotten to restore the backup.
func (c *recoverCmd) setUpEmptyDatabase(e *env) error {
	owner, err := c.kafkaOwner(e)
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if c.Takeover == "" {
		choice := newDatabaseChoice(suggest.Recover(""), owner)
		return cmderr.Rejected(errors.New("the database is empty. Nothing was changed. " + choice.String()))
	}
	if err := dbidentity.CheckDisplaced(c.Takeover, owner); err != nil {
		return err
	}
	if c.DryRun {
		return errors.New("the database is empty; to preview the takeover, first create its tables with " + suggest.Migrate().Code())
	}
	_, err = setup.Migrate(e.ctx, c.DSN, c.Namespace, c.Slot)
	return err
}
