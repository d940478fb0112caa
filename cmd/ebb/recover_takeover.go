package main

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// kafkaOwner returns the address that a takeover would displace, or [suggest.NoOwner].
func (c *recoverCmd) kafkaOwner(e *env) (string, error) {
	env, err := c.serviceConfig(e).CheckedEnv(e.ctx)
	if err != nil {
		return "", err
	}
	return dbidentity.Owner(e.ctx, dbidentity.Config{Env: env})
}

// solvedByTakeover lists the rejections that a takeover overrides.
var solvedByTakeover = []dbidentity.Code{dbidentity.OtherDatabase, dbidentity.OtherAddress, dbidentity.InUse}

// withTakeoverHint explains when a takeover is right, if cause says that the database does not own Kafka.
func (c *recoverCmd) withTakeoverHint(e *env, cause error) error {
	rejected, ok := errors.AsType[*dbidentity.RejectedError](cause)
	if !ok || !slices.Contains(solvedByTakeover, rejected.Code) {
		return cause
	}
	owner, err := c.kafkaOwner(e)
	if err != nil {
		return errors.Join(cause, err)
	}
	return &explainedError{cause, rejected.What + ". Nothing was changed. " + takeoverChoice(rejected, owner).String()}
}

func takeoverChoice(rejected *dbidentity.RejectedError, owner string) suggest.Choice {
	preview := suggest.Recover("").DryRun()
	if rejected.Code == dbidentity.OtherDatabase {
		return newDatabaseChoice(preview, owner)
	}
	const question = "Is this the database that production must use?"
	isCopy := suggest.Answer{
		If: "it is a copy", Note: "stop its services, and give it its own Kafka cluster and no access to your destinations",
	}
	if rejected.Code != dbidentity.OtherAddress {
		return suggest.Ask(question, isCopy, suggest.Answer{If: "you are unsure", Note: rejected.Fix()},
			preview.If("it must replace the other one").WithTakeover(owner))
	}
	return suggest.Ask(question, isCopy,
		suggest.Answer{
			If:   "it is, and a service still uses its old address",
			Note: "run this command with that service's EBB_DSN and EBB_DEPLOYMENT",
		},
		preview.If("it has moved for good").WithTakeover(owner),
		suggest.RecoverNothingLost().DryRun().If("it has moved, and you are certain that it has every commit").
			WithNote("no step is then in doubt").WithTakeover(owner))
}

// newDatabaseChoice asks about a database that shares no history with Kafka. The likeliest one is a new environment that
// was given production's brokers, so the takeover comes last.
func newDatabaseChoice(takeover suggest.Command, owner string) suggest.Choice {
	const restore = "restore the backup, and run this command again"
	if owner == suggest.NoOwner {
		return suggest.Ask("Do you have a backup?", suggest.Answer{If: "you have one", Note: restore},
			takeover.If("you must continue without one").WithTakeover(owner))
	}
	return suggest.Ask("Does this database replace the one at "+owner+", which owns this Kafka?",
		suggest.Answer{
			If:   "it is for another environment, such as staging",
			Note: "do not recover it; give it its own Kafka cluster (EBB_BROKERS), or set up an empty database with its own EBB_NAMESPACE",
		},
		suggest.Answer{If: "you meant to use that database", Note: "correct --dsn"},
		suggest.Answer{If: "that database is lost, and you have a backup", Note: restore},
		takeover.If("that database is lost, and you have no backup").WithTakeover(owner))
}

// explainedError replaces the message of an error, and keeps its exit code.
type explainedError struct {
	cause   error
	message string
}

func (e *explainedError) Error() string { return e.message }

func (e *explainedError) Unwrap() error { return e.cause }
