package worker

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// retryDecode retries decoding the events of due steps and stores the results.
func (c *caller) retryDecode(ctx context.Context, list []sagastore.UndecodedStep) {
	within, cancel := context.WithTimeout(ctx, inbox.RegistryTimeout)
	defer cancel()
	var unreadable error
	for i := range list {
		u := &list[i]
		decoded, err := c.decoder.Decode(within, u.Payload)
		if err != nil {
			unreadable = err
			u.Reason = err.Error()
			u.Failure = faultOf(err)
			continue
		}
		u.SchemaID = decoded.SchemaID
		u.Body = decoded.JSON
	}
	if ctx.Err() != nil {
		return // canceled; not a registry failure
	}
	if unreadable != nil {
		c.log.WarnContext(ctx, "failed to decode events; their aggregates are blocked", "events", len(list), "error", unreadable)
	}
	if err := c.cfg.Store.Inbox.StoreDecoded(ctx, list); err != nil {
		c.claims.Observe(ctx, c.log, err, "failed to claim steps")
		sleep.For(ctx, claimRetryDelay)
	}
}

func faultOf(err error) sagastore.DecodeFailure {
	if invalid, faulty := errors.AsType[*schemas.DecodeError](err); faulty {
		if invalid.Reason == schemas.ReasonTooLarge {
			return sagastore.TooLarge
		}
		return sagastore.InvalidBody
	}
	if _, missing := errors.AsType[*schemas.UnknownSchemaError](err); missing {
		return sagastore.SchemaMissing
	}
	return sagastore.RegistryUnavailable
}
