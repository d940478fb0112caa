package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// doubtThreshold is how long after its first attempt a call in doubt is reported. A resend or
// lookup normally resolves it within seconds.
const doubtThreshold = "1 min"

// attemptedSteps is a table of the steps t that are in flight or wait for an attempt, other than the first after a
// delay. It has one branch per partial index.
const attemptedSteps = `(
	SELECT * FROM ebb.steps WHERE ` + sagastore.RegularQueueSQL + ` UNION ALL SELECT * FROM ebb.steps WHERE state = 'CALLING'
) t`

// retryingStepsSQL selects the steps that have been failing for the interval @late. For a step in doubt, or an undo that finds
// nothing to undo, doubtThreshold is enough. The first column is when that began. Each step is judged by its own attempts, so
// that no other call can hide it.
//
// A request may be pending for days, so a failing poll counts from the latest answer that said so. A failing abort counts from
// the latest one that was accepted, or else from the start of the compensation.
const retryingStepsSQL = `SELECT * FROM (
	SELECT greatest(coalesce(first_attempt_at, created_at), CASE WHEN failure_code = '` + string(saga.ReasonAbortFailed) + `' THEN greatest(
		(SELECT failing_since FROM ebb.sagas WHERE id = t.saga_id),
		(SELECT max(recorded_at) FROM ` + callsOfStep + ` AND c.outcome = 'ABORT' AND c.status / 100 = 2)
	) ELSE (
		SELECT recorded_at FROM ` + callsOfStep + ` AND t.response_kind = 'polled' AND c.outcome = 'PENDING' ORDER BY epoch DESC LIMIT 1
	) END) AS since, t.*
	FROM ` + attemptedSteps + `
	WHERE response_kind <> 'awaited' AND (` + hasFailed + ` OR doubt <> '' AND response_kind <> 'polled' AND first_attempt_at IS NOT NULL)
) t WHERE since <= statement_timestamp() - CASE
	WHEN doubt <> '' AND response_kind <> 'polled' OR ` + undoNotFoundSQL + ` THEN interval '` + doubtThreshold + `'
	ELSE @late::interval END`

// undoNotFoundSQL is explain.IsUndoNotFound for the step t.
const undoNotFoundSQL = "direction = 'undo' AND doubt = '' AND failure_status IN (404, 410)"

// lookupErrorSQL is the HTTP status, handler's error or reason code with which the latest lookup of a step t has failed, or null.
// The step's own failure is that of the request which left it in doubt. An unmatched step also keeps its reason code.
// A failed HTTP lookup is always UNKNOWN. The other outcomes come from a Find that classifies its error, as with consumers.Unavailable.
const lookupErrorSQL = `CASE WHEN (t.state = 'RESOLVING' OR t.looking_up) AND t.response_kind <> 'polled' THEN (
	SELECT CASE WHEN NOT c.queried OR c.outcome NOT IN ('UNKNOWN', 'NOT_SENT', 'RETRY', 'MISCONFIGURED') THEN NULL
		WHEN c.status >= 300 THEN c.status::text
		WHEN c.status = 0 AND t.reason_code = '` + string(saga.ReasonUnmatched) + `' THEN 'a connection error or a timeout'
		WHEN t.reason_code = '` + string(saga.ReasonHandlerError) + `' THEN
			CASE WHEN t.reason_arg = '' OR starts_with(t.reason_arg, '` + apierror.OpeningQuote + `') OR ` + predatesRedactionSQL + `
			THEN 'an error from the handler' ELSE t.reason_arg END
		WHEN t.reason_code = '` + string(saga.ReasonHandlerTimeout) + `' THEN 'a timeout of the handler'
		WHEN t.reason_code = '` + string(saga.ReasonHandlerPanicked) + `' THEN 'a panic of the handler'
		WHEN t.reason_code = '` + string(saga.ReasonResponseTooLarge) + `' THEN 'a response that exceeds a limit of Ebb'
		WHEN c.status = 0 THEN nullif(t.reason_code, '') END
	FROM ` + callsOfStep + ` ORDER BY epoch DESC, recorded_at DESC LIMIT 1
) END`

// commonErrorsSQL lists the errors of the steps that wait for a destination, and those of their lookups, most common first.
// A handler's message may differ for every order, so it quotes one as an example.
const commonErrorsSQL = `SELECT coalesce(min(e.detail) FILTER (WHERE ` + isQuotableSQL + `), e.name)
FROM ` + attemptedSteps + `, LATERAL (VALUES
	(CASE WHEN failure_code <> '' OR failure_status <> 0 THEN ` + errorSQL + ` END, t.failure_name),
	(` + lookupErrorSQL + `, t.reason_arg)
) e (name, detail)
WHERE destination = @destination AND e.name IS NOT NULL GROUP BY e.name ORDER BY count(*) DESC, 1 LIMIT 10`

// isQuotableSQL is the condition that e.detail is a handler's message, which no later redact rule withholds.
const isQuotableSQL = `starts_with(e.detail, '` + apierror.OpeningQuote + `') AND (` + predatesRedactionSQL + `) IS NOT TRUE`

// addErrorsBeforePause adds the errors of a paused destination's steps to its finding. They have no findings of their
// own, because Ebb is not retrying them. It does nothing for other findings.
func (f *Finding) addErrorsBeforePause(ctx context.Context, cfg StatusConfig) error {
	if f.Code != DestinationPaused {
		return nil
	}
	words, err := loadVocabulary(ctx, cfg.Store.Definitions)
	if err != nil {
		return err
	}
	args := pgx.NamedArgs{"destination": f.Impact.Destination, "redacts_since": redactsSinceArg(words)}
	rows, _ := cfg.Pool.Query(ctx, commonErrorsSQL, args) // CollectRows returns the error
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("read the errors of %s: %w", f.Impact.Destination, err)
	}
	if len(names) > 0 {
		f.Impact.Diagnosis = "before the pause, requests failed with " + wording.List(names)
	}
	return nil
}
