package inspect

// AuditActions lists the words that the console offers for [AuditFilter.Action]. Each recorded action contains one.
var AuditActions = []string{
	"accept", "access denied", "add", "backfill", "cancel", "change", "choose", "compensate", "complete", "delete", "deliver", "dismiss",
	"erase", "keep", "pause", "record", "recover", "redo", "release", "remove", "replay", "resend", "resume", "retry", "send", "skip",
	"start", "stop",
}

// actionWordsSQL is the action of a row of ebb.operator_actions as people read and filter it. Some stored actions
// have other verbs than the commands and buttons that perform them.
const actionWordsSQL = `CASE
	WHEN action = 'retried' THEN 'retry dead letter'
	WHEN action = 'dismissed' THEN 'dismiss dead letter'
	WHEN action = 'accept loss' AND target ~ '^operation ' THEN 'accept loss and keep the rest of operation'
	WHEN action ~ '^release 0 and .* held events$' THEN replace(action, 'release 0 and ', '')
	WHEN action ~ '^release .* held events$' THEN replace(replace(action, 'release ', 'retry '), ' and dismiss 0 ', ' ')
	ELSE rtrim(replace(action || ' ', ' do ', ' call '))
END`
