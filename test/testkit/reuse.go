package testkit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// reusableDB is a copy of a template that tests borrow one after another. Its pool stays open in
// between, because a new connection spends most of a short test loading catalogs and planning
// statements.
type reusableDB struct {
	name     string
	dsn      string
	template string
	pool     *pgxpool.Pool
	// cleaner resets the database. It is not one of the pool's connections, because a session forgets
	// its plans when it turns triggers off.
	cleaner *pgx.Conn
	// poolIsLent reports whether the current test has the pool. It is guarded by reusable's lock.
	poolIsLent bool

	// These describe the database as it was before its first test.
	fingerprintSQL string
	fingerprint    string
	restoreSQL     string
}

// reusable holds this process's reusable databases.
var reusable = struct {
	sync.Mutex
	idle map[string][]*reusableDB // by template
	lent map[string]*reusableDB   // by DSN
}{idle: map[string][]*reusableDB{}, lent: map[string]*reusableDB{}}

// borrowDB takes an idle copy of a template, or makes a new one.
func borrowDB(ctx context.Context, template string) (*reusableDB, error) {
	db := takeIdleDB(template)
	if db == nil {
		var err error
		db, err = createReusableDB(ctx, template)
		if err != nil {
			return nil, err
		}
	}
	reusable.Lock()
	defer reusable.Unlock()
	db.poolIsLent = false
	reusable.lent[db.dsn] = db
	return db, nil
}

func takeIdleDB(template string) *reusableDB {
	reusable.Lock()
	defer reusable.Unlock()
	idle := reusable.idle[template]
	if len(idle) == 0 {
		return nil
	}
	reusable.idle[template] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// borrowPool takes the pool of the borrowed database at dsn. It returns nil if there is no such
// database, or if its pool is taken.
func borrowPool(dsn string) *pgxpool.Pool {
	reusable.Lock()
	defer reusable.Unlock()
	db := reusable.lent[dsn]
	if db == nil || db.poolIsLent {
		return nil
	}
	db.poolIsLent = true
	return db.pool
}

// giveBack resets the database for the next test, or drops it if that fails.
func (db *reusableDB) giveBack(ctx context.Context) error {
	reusable.Lock()
	delete(reusable.lent, db.dsn)
	reusable.Unlock()
	err := db.reset(ctx)
	if err != nil {
		return db.drop(ctx) // not a failure, because a test may change anything
	}
	reusable.Lock()
	defer reusable.Unlock()
	reusable.idle[db.template] = append(reusable.idle[db.template], db)
	return nil
}

// reset restores the database's rows and sequences. It fails unless the database is then as it was
// before its first test.
func (db *reusableDB) reset(ctx context.Context) error {
	err := db.endSessions(ctx)
	if err != nil {
		return err
	}
	_, err = db.cleaner.Exec(ctx, db.restoreSQL)
	if err != nil {
		return err
	}
	var fingerprint string
	err = db.cleaner.QueryRow(ctx, db.fingerprintSQL).Scan(&fingerprint)
	if err != nil {
		return err
	}
	if fingerprint != db.fingerprint {
		return errors.New("the database has changed")
	}
	return nil
}

func (db *reusableDB) drop(ctx context.Context) error {
	db.pool.Close()
	_ = db.cleaner.Close(ctx) // the test may have terminated it
	return dropDatabase(ctx, shared.dsn, db.name)
}

// dropIdleDBs drops the databases that await another test.
func dropIdleDBs(ctx context.Context) error {
	reusable.Lock()
	defer reusable.Unlock()
	var errs []error
	for _, idle := range reusable.idle {
		for _, db := range idle {
			errs = append(errs, db.drop(ctx))
		}
	}
	clear(reusable.idle)
	return errors.Join(errs...)
}

func createReusableDB(ctx context.Context, template string) (*reusableDB, error) {
	name, dsn, err := createDatabase(ctx, "test", template)
	if err != nil {
		return nil, err
	}
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	// Package sagastore uses this setting too. Without it, PostgreSQL plans many statements on every call.
	cfg.ConnConfig.RuntimeParams["plan_cache_mode"] = "force_generic_plan"
	pool, err := pgxpool.NewWithConfig(context.Background(), cfg)
	if err != nil {
		return nil, err
	}
	cleaner, err := pgx.Connect(ctx, dsn)
	if err != nil {
		pool.Close()
		return nil, err
	}
	db := &reusableDB{name: name, dsn: dsn, template: template, pool: pool, cleaner: cleaner}
	err = db.recordInitialState(ctx)
	if err != nil {
		return nil, errors.Join(err, db.drop(ctx))
	}
	return db, nil
}

// userTablesSQL lists the tables that have ever held a row, with their sizes in bytes. Objects that
// initdb creates have OIDs below 16384.
const userTablesSQL = `SELECT oid::regclass AS name, pg_relation_size(oid) AS size FROM pg_class
	WHERE relkind = 'r' AND relpersistence <> 't' AND oid >= 16384 AND pg_relation_size(oid) > 0`

// fingerprintBuilderSQL returns a query whose result changes with each of these:
//
//   - A row of a table, or the value of a sequence.
//   - A row in the database's own catalogs, such as a table, a grant or the planner's statistics.
//     Each catalog counts its rows, and those that were written after the database was created.
//   - The database's settings and replication slots.
//   - A table of more than 1 MiB, whose dead rows would slow the next test down.
const fingerprintBuilderSQL = `SELECT $$SELECT concat_ws(' ', d.xmin,
		(SELECT count(*) FROM pg_db_role_setting WHERE setdatabase = d.oid),
		(SELECT count(*) FROM pg_replication_slots WHERE datoid = d.oid),
		(SELECT sum(reltuples) FROM pg_class WHERE oid >= 16384), -- VACUUM changes it in place
		(SELECT count(*) FROM (` + userTablesSQL + `) t WHERE size > 1 << 20), ARRAY[$$
	|| string_agg(format(CASE
		WHEN oid < 16384   THEN '(SELECT ROW(count(*), count(*) FILTER (WHERE age(xmin) < age(d.xmin))) FROM %s)::text'
		WHEN relkind = 'S' THEN '(SELECT ROW(last_value, is_called) FROM %s)::text'
		ELSE                    'ARRAY(SELECT ROW(t.*)::text FROM ONLY %s t ORDER BY 1)::text'
		END, oid::regclass), ', ')
	|| ']) FROM pg_database d WHERE datname = current_database()'
	FROM pg_class WHERE relkind IN ('r', 'S') AND NOT relisshared
		AND (relnamespace = 'pg_catalog'::regnamespace OR oid >= 16384)`

// emptyTablesSQL deletes rather than truncates, because TRUNCATE creates files and invalidates
// plans. The replica role turns off triggers and foreign keys.
const emptyTablesSQL = `SET session_replication_role = replica;
	DO $$ DECLARE t record; BEGIN
		FOR t IN ` + userTablesSQL + ` LOOP
			EXECUTE format('DELETE FROM ONLY %s', t.name);
		END LOOP;
	END $$`

// restoreSequencesBuilderSQL returns statements that return each sequence to its current value.
const restoreSequencesBuilderSQL = `SELECT coalesce(string_agg(format('SELECT setval(%L, %s, %L)',
	format('%I.%I', schemaname, sequencename), coalesce(last_value, start_value), last_value IS NOT NULL), '; '), '') FROM pg_sequences`

// recordInitialState derives from the catalog how to restore the database's rows, and how to notice
// any change that remains.
func (db *reusableDB) recordInitialState(ctx context.Context) error {
	restoreRows, err := db.insertsOfCurrentRows(ctx)
	if err != nil {
		return err
	}
	var restoreSequences string
	err = db.cleaner.QueryRow(ctx, restoreSequencesBuilderSQL).Scan(&restoreSequences)
	if err != nil {
		return err
	}
	// Without its counters, autovacuum does not add up the rows of several tests.
	db.restoreSQL = strings.Join([]string{emptyTablesSQL, restoreRows, restoreSequences, "SELECT pg_stat_reset()"}, "; ")
	err = db.cleaner.QueryRow(ctx, fingerprintBuilderSQL).Scan(&db.fingerprintSQL)
	if err != nil {
		return err
	}
	return db.cleaner.QueryRow(ctx, db.fingerprintSQL).Scan(&db.fingerprint)
}

// insertsOfCurrentRows returns statements that insert the rows that the migrations have written.
func (db *reusableDB) insertsOfCurrentRows(ctx context.Context) (string, error) {
	rows, _ := db.cleaner.Query(ctx, "SELECT name::text FROM ("+userTablesSQL+") t") // CollectRows returns the error
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return "", err
	}
	var inserts []string
	for _, table := range tables {
		var literal string
		err := db.cleaner.QueryRow(ctx, "SELECT quote_nullable(array_agg(t.*)) FROM ONLY "+table+" t").Scan(&literal)
		if err != nil {
			return "", err
		}
		inserts = append(inserts, fmt.Sprintf("INSERT INTO %s OVERRIDING SYSTEM VALUE SELECT * FROM unnest(%s::%[1]s[])", table, literal))
	}
	return strings.Join(inserts, "; "), nil
}

// endSessions resets the pool's sessions and terminates all others, because a child process or
// another pool may still hold locks or be about to commit. It fails if the test has closed the pool,
// still uses it, or has terminated one of its connections.
func (db *reusableDB) endSessions(ctx context.Context) error {
	pids, err := db.resetSessions(ctx)
	if err != nil {
		return err
	}
	_, err = db.cleaner.Exec(ctx, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
		WHERE datname = current_database() AND pid <> pg_backend_pid() AND pid <> ALL ($1)`, pids)
	if err != nil {
		return err
	}
	return db.pool.Ping(ctx)
}

// resetSessionSQL is DISCARD ALL without the parts that forget prepared statements and plans.
const resetSessionSQL = `CLOSE ALL; SET SESSION AUTHORIZATION DEFAULT; RESET ALL; UNLISTEN *;
	SELECT pg_advisory_unlock_all(); DISCARD TEMP; DISCARD SEQUENCES`

// resetSessions clears the session state of the pool's connections, and returns their process IDs.
func (db *reusableDB) resetSessions(ctx context.Context) ([]uint32, error) {
	conns := db.pool.AcquireAllIdle(ctx)
	pids := []uint32{} // nil would be sent as NULL
	var errs []error
	if int(db.pool.Stat().TotalConns()) > len(conns) {
		errs = append(errs, errors.New("a connection is still in use"))
	}
	for _, conn := range conns {
		_, err := conn.Exec(ctx, resetSessionSQL)
		errs = append(errs, err)
		pids = append(pids, conn.Conn().PgConn().PID())
		conn.Release()
	}
	return pids, errors.Join(errs...)
}
