package main

import (
	"errors"
	"fmt"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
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
	format, err := c.storedFormat(e, pool)
	if err != nil {
		return err
	}
	schema := sagastore.SchemaWithFormat(c.Namespace, format)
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
	format, err := c.formatOfEmptyDatabase(e)
	if err != nil {
		return err
	}
	if c.DryRun {
		create := suggest.Migrate().EventFormat(string(format))
		return errors.New("the database is empty; to preview the takeover, first create its tables with " + create.Code())
	}
	_, err = setup.Migrate(e.ctx, c.DSN, c.Namespace, c.Slot, format)
	return err
}

// formatOfEmptyDatabase returns the event format of the database that was lost, or else that of a new installation.
func (c *recoverCmd) formatOfEmptyDatabase(e *env) (schemas.Format, error) {
	lost, err := c.ownerFormat(e)
	if err != nil {
		return "", err
	}
	if lost == "" && c.EventFormat == "" && len(c.Registry) == 0 {
		return "", cmderr.Usage(errors.New("neither the database nor Kafka has the format of Ebb's events. Nothing was changed. " +
			"Pass --event-format json, or set EBB_REGISTRY_URL for Avro"))
	}
	format, err := setup.ChooseFormat(lost, c.EventFormat)
	if err != nil {
		return "", err
	}
	if format == schemas.Avro && len(c.Registry) == 0 {
		return "", service.ErrRegistryRequired
	}
	return format, nil
}

// storedFormat returns the event format of a database that has tables. If those were only just created, it must be the
// format of the database that they replace.
func (c *recoverCmd) storedFormat(e *env, db pgsession.Database) (schemas.Format, error) {
	format, err := setup.EventFormat(e.ctx, db, c.EventFormat)
	if err != nil {
		return "", err
	}
	used, err := dbidentity.IsUsed(e.ctx, db)
	if err != nil {
		return "", err
	}
	if used {
		return format, nil
	}
	lost, err := c.ownerFormat(e)
	if err != nil {
		return "", err
	}
	if lost != "" && lost != format {
		return "", cmderr.Rejected(fmt.Errorf("this new database was set up for %s events, but the installation that owns Kafka writes %s. "+
			"Nothing was changed. Restore a backup, or run the command on an empty database, which it sets up for %[2]s",
			format.Name(), lost.Name()))
	}
	return format, nil
}

// ownerFormat returns the event format of the database that owns Kafka, or "" if none does.
func (c *recoverCmd) ownerFormat(e *env) (schemas.Format, error) {
	dialer := e.dialer(c.connFlags)
	env, err := dialer.CheckedEnv(e.ctx)
	if err != nil {
		return "", err
	}
	format, err := dbidentity.OwnerFormat(e.ctx, dbidentity.Config{Env: env})
	return format, dialer.KafkaError(err)
}
