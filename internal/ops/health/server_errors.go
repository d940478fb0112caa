package health

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Error codes, from appendix A of the PostgreSQL manual.
const (
	readOnlyTransaction   = "25006"
	invalidAuthorization  = "28000"
	invalidPassword       = "28P01"
	unknownDatabase       = "3D000"
	insufficientPrivilege = "42501"
	diskFull              = "53100"
	tooManyConnections    = "53300"
	internalError         = "XX000"
)

// sqlState returns the code of an error that a PostgreSQL server has sent, or "" for any other error.
func sqlState(err error) string {
	sent, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return ""
	}
	// On a full disk, a new session may fail with "could not write init file". PostgreSQL 15 sends that as an
	// internal error, from these functions of relcache.c.
	if sent.Code == internalError && (sent.Routine == "write_item" || sent.Routine == "write_relcache_init_file") {
		return diskFull
	}
	return sent.Code
}

// serverCause is what an error code says about Ebb's database.
type serverCause struct {
	headline wording.Headline // zero if that of the finding's code fits
	fix      suggest.Fix
}

var rejectedLogin = serverCause{
	wording.Headline{Title: "Database rejects the login", Detail: "The server is running, but does not accept these settings"},
	suggest.Fix{Note: "correct the role, password or database in `--dsn` or `EBB_DSN`, or allow the login on the server"},
}

// serverCauses holds the causes by error code.
var serverCauses = map[string]serverCause{
	invalidAuthorization: rejectedLogin,
	invalidPassword:      rejectedLogin,
	unknownDatabase:      rejectedLogin,
	diskFull: {
		wording.Headline{Title: "Database disk full", Detail: "The services cannot store their work"},
		suggest.Fix{Note: "enlarge the disk or free some space, but delete nothing in pg_wal; services resume automatically"},
	},
	tooManyConnections: {
		wording.Headline{Title: "Too many connections", Detail: "Ebb's database is running, but has reached a connection limit"},
		suggest.Fix{
			SQL:  "SELECT usename, application_name, state, count(*) FROM pg_stat_activity GROUP BY 1, 2, 3 ORDER BY 4 DESC;",
			Note: "as a superuser, to see who has them; stop that client, lower `EBB_POOL_SIZE` or raise the limit",
		},
	},
	insufficientPrivilege: {
		wording.Headline{Title: "Permission missing", Detail: "The role in use lacks access to Ebb's database"},
		suggest.Migrate().WithNote("as the database's owner, to restore the grants; " +
			"the role also needs CONNECT, and membership in ebb_pipeline, ebb_console or ebb_cdc"),
	},
	readOnlyTransaction: {
		// The fix changes nothing, because the setting may be the fence of an old primary.
		fix: suggest.Fix{Note: "if this server is a standby or was replaced, point `--dsn` or `EBB_DSN` at the primary; otherwise " +
			"find out why default_transaction_read_only is on, remove that cause, such as a full disk, and then turn it off"},
	},
}

// serverErrorFix is the fix for an error of a PostgreSQL server that has no better one.
var serverErrorFix = suggest.Fix{Note: "the server is running, so fix the error that it reports; its log has the details"}

// withServerCause returns a finding about Ebb's database with the headline and the fix for the server's error. It returns
// f unchanged if err did not come from the server.
func withServerCause(f inspect.Finding, err error) inspect.Finding {
	code := sqlState(err)
	if cause, known := serverCauses[code]; known {
		f.Headline = cause.headline
		f.Fix = cause.fix
	} else if code != "" {
		f.Fix = serverErrorFix
	}
	return f
}

// unlockFix only shows the blocker, because ending it discards someone's work.
func unlockFix(locked *pgsession.LockedError) suggest.Fix {
	if locked.PID == 0 {
		return suggest.Fix{SQL: "SELECT * FROM pg_prepared_xacts;", Note: "have its coordinator finish it, or end it with ROLLBACK PREPARED"}
	}
	return suggest.Fix{
		SQL:  fmt.Sprintf("SELECT xact_start, state, query FROM pg_stat_activity WHERE pid = %d;", locked.PID),
		Note: fmt.Sprintf("let it finish, or roll it back as %s or a superuser with `SELECT pg_terminate_backend(%d)`", locked.Role, locked.PID),
	}
}
