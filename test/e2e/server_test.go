package e2e

import (
	"testing"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
)

// databaseServer is a cluster with the databases of Ebb and the sample.
type databaseServer struct {
	*testkit.Cluster
	t testing.TB
}

// databases lists the databases of Ebb and the sample.
var databases = []string{"ebb", "orders"}

// startServer starts a server with the empty tables of Ebb and the sample. It stops when the test
// finishes.
func startServer(t testing.TB) *databaseServer {
	t.Helper()
	return &databaseServer{testkit.StartCluster(t, testkit.Databases{"ebb": sagastore.Migrate, "orders": postgres.Migrate}), t}
}

// DSN returns the connection string of Ebb's database.
func (s *databaseServer) DSN() string { return s.Cluster.DSN("ebb") }

// keepDump dumps both databases. The result loads them into the same server.
func (s *databaseServer) keepDump() (restore func()) {
	s.Dump(databases...)
	return func() { s.Load(databases...) }
}

// keepStandby creates an asynchronous standby that misses all later commits. The result promotes
// it.
func (s *databaseServer) keepStandby() (promote func()) {
	standby := s.StartStandby(testkit.Asynchronous)
	standby.Disconnect()
	return standby.Promote
}
