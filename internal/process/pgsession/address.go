package pgsession

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// FormatAddress returns the hosts, ports and database of a connection, such as "db-a:5432,db-b:5432/ebb".
// The role, the other parameters and the order of the hosts do not change it.
func FormatAddress(conn *pgconn.Config) string {
	hostPort := func(host string, port uint16) string {
		return net.JoinHostPort(strings.ToLower(host), strconv.Itoa(int(port)))
	}
	hosts := []string{hostPort(conn.Host, conn.Port)}
	for _, fallback := range conn.Fallbacks {
		hosts = append(hosts, hostPort(fallback.Host, fallback.Port))
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts) // sslmode=prefer lists each host twice
	return strings.Join(hosts, ",") + "/" + cmp.Or(conn.Database, conn.User)
}

// WithDatabase replaces the database in a URL or a keyword/value connection string.
func WithDatabase(dsn, name string) (string, error) {
	if !strings.HasPrefix(dsn, "postgres://") && !strings.HasPrefix(dsn, "postgresql://") {
		return dsn + " dbname=" + name, nil // the last value wins
	}
	u, err := url.Parse(dsn)
	if err != nil { // the error would quote the password
		return "", ErrInvalidDSN
	}
	u.Path = "/" + name
	if query := u.Query(); query.Has("dbname") { // it takes precedence over the path
		query.Del("dbname")
		u.RawQuery = query.Encode()
	}
	return u.String(), nil
}
