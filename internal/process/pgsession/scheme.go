package pgsession

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// ErrOtherDatabase indicates the connection string of a database other than PostgreSQL.
var ErrOtherDatabase = errors.New("not a PostgreSQL database")

var (
	// urlScheme matches the start of a URL, such as mysql://, mysql+pymysql://, jdbc:mysql: or sqlite:.
	// It does not match the start of user:password@host, so an error can quote it.
	urlScheme = regexp.MustCompile(`(?i)^(jdbc:[a-z0-9]+:(//)?|sqlite3?:|(r2dbc:)?[a-z][a-z0-9+._-]*://)`)
	// mysqlAddress matches the format of Go's MySQL driver, as in user:password@tcp(host)/database.
	mysqlAddress = regexp.MustCompile(`^([^\s=:]*(:\S*)?@)?(tcp|unix)\([^)]*\)/`)
)

// CheckScheme rejects a URL that is not in PostgreSQL's own format. The error wraps ErrOtherDatabase
// if the URL is for another database. It quotes nothing but the scheme.
func CheckScheme(dsn string) error {
	scheme := urlScheme.FindString(dsn)
	switch {
	case scheme == "postgres://", scheme == "postgresql://":
		return nil
	case strings.Contains(strings.ToLower(scheme), "postg"), strings.HasPrefix(scheme, "pgsql"), strings.HasPrefix(scheme, "ecto:"):
		return fmt.Errorf("a PostgreSQL URL must start with postgres://, and not with %s", scheme)
	case scheme != "":
		return fmt.Errorf("%w: the URL starts with %s", ErrOtherDatabase, scheme)
	case mysqlAddress.MatchString(dsn):
		return fmt.Errorf("%w: the connection string has MySQL's format", ErrOtherDatabase)
	}
	return nil
}
