package pgsession

import (
	"cmp"
	"net"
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
