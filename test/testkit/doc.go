// Package testkit provides per-test PostgreSQL databases, in-memory Kafka clusters, and helpers
// that wait for conditions without sleeping.
//
// This package is not a supported API, and can change in any release.
//
// # Model
//
// All tests in a process share one PostgreSQL server. Unless EBB_TEST_DSN specifies a server, the
// first call to [DB] starts one in a temporary directory. That server stops when the process exits
// for any reason (see package pgserver). A package that uses it must call [Main].
//
// `go run ./test/setup go test ./...` starts one server for all packages.
//
// A test that restores or replaces its server starts a private [Cluster] instead.
//
// # Reused databases
//
// [DB] lends a migrated database to one test at a time, and [Pool] lends its open connections. When
// the test finishes, testkit resets the pool's sessions and terminates all others. It then returns
// every table and sequence to the state in which the migrations left it.
//
// Tests borrow connections because a new one must load the catalogs and plan every statement again,
// which costs more than a copy of the database. A schema for each test would not work, because
// Ebb's schema has a fixed name. Nor would a rollback, because most tests commit from several
// connections. The catalog decides what is reset, because a list of tables would miss the next one
// that a migration adds.
//
// End-to-end tests get new databases, because Ebb creates publications and slots when it starts,
// and a child process cannot borrow connections.
//
// A test may change more than rows. For example, it may add a trigger, revoke a privilege or create
// a replication slot. After the reset, testkit compares the rows and the catalog with their first
// state. If they differ, it drops the database instead of lending it again.
//
// Dead rows and prepared statements reach the next test. So does what PostgreSQL cannot reset in a
// session: a custom setting such as app.tenant becomes empty instead of NULL, and a replication origin
// stays selected. A test that can observe these, such as a test of query plans, uses [FreshDB].
//
// A test must stop its goroutines and child processes before it finishes, or they could connect again
// and write to the next test's database.
//
// # Go's test cache
//
// Go reuses a package's result unless its code has changed, or a file or variable that it read while
// its tests ran. The server's address and the temporary directory differ in every run, so testkit
// reads EBB_TEST_DSN and EBB_TEST_TMPDIR before the tests start. Pass -count=1 to repeat the tests on
// another server.
//
// The cache does not see what a child process reads. The tests that run the binary therefore depend
// on its digest, and those that run shells, compilers or containers need -count=1.
//
// # External Kafka and registry
//
// EBB_TEST_BROKERS (comma-separated host:port addresses) and EBB_TEST_REGISTRY (a URL) make
// [Kafka], [Registry] and the helpers built on them use external servers instead of in-memory ones.
// The servers must be dedicated to testing because they are wiped before each test. Tests in a
// process take turns using them, so pass `-parallel 1000` to let all tests wait concurrently, and
// run one package at a time, as `make contract` does.
//
// # Shared state
//
// Roles and replication slot names are global to the server, so use [Name] for slots to avoid
// collisions between parallel tests. wal_level is logical. Creating a slot waits for every write
// transaction on the server, including those of other tests, so do not hold one open while waiting
// for another test.
//
// # Rules
//
// No helper asserts on elapsed time. [Eventually] fails only after a generous timeout, and reports
// the last state that it observed.
package testkit
