package simulation

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// prepareSQL adapts a database of flow.Migrate. It fixes the key secret, and keeps a copy of each table's rows.
//
// Two changes save time. The clock reads a setting instead of a table, which lets PostgreSQL inline it. Checkpoints
// are not written, because only a recovery reads them.
const prepareSQL = `UPDATE ebb.key_secret SET secret = sha256('simulation');
CREATE OR REPLACE FUNCTION ebb.checkpoint(saga uuid) RETURNS TABLE (subject text, key text, data text)
	LANGUAGE sql AS 'SELECT NULL, NULL, NULL WHERE false';
CREATE SCHEMA initial;
DO $$
DECLARE
	item text;
BEGIN
	FOREACH item IN ARRAY '{clock_timestamp,statement_timestamp,now}'::text[] LOOP
		EXECUTE format('CREATE OR REPLACE FUNCTION flow.%I() RETURNS timestamptz LANGUAGE sql STABLE AS %L',
			item, 'SELECT current_setting(''flow.now'')::timestamptz');
	END LOOP;
	FOR item IN ` + usedTablesSQL + ` LOOP
		EXECUTE format('CREATE TABLE initial.%I AS TABLE ebb.%1$I', item);
	END LOOP;
END $$;
SET session_replication_role = replica -- turns off foreign keys for resetSQL`

const usedTablesSQL = `SELECT relname FROM pg_class
	WHERE relnamespace = 'ebb'::regnamespace AND relkind = 'r' AND pg_relation_size(oid) > 0`

// resetSQL deletes rather than truncates, so that the sessions keep their plans.
const resetSQL = `DO $$
DECLARE
	item text;
BEGIN
	FOR item IN ` + usedTablesSQL + ` LOOP
		EXECUTE format('DELETE FROM ebb.%I', item);
	END LOOP;
	FOR item IN SELECT tablename FROM pg_tables WHERE schemaname = 'initial' LOOP
		EXECUTE format('INSERT INTO ebb.%I OVERRIDING SYSTEM VALUE TABLE initial.%1$I', item);
	END LOOP;
END $$`

// startTime is when every story begins.
var startTime = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// Simulator plays one story at a time. It is not safe for concurrent use.
type Simulator struct {
	pool    *pgxpool.Pool
	cleaner *pgx.Conn
	// now is the database's time. A connection learns it when it is acquired.
	now time.Time
	// dir holds the project's files while they are checked.
	dir     string
	checked checkedProject
}

// Open returns a simulator that owns a database which flow.Migrate has prepared, and an empty directory.
func Open(ctx context.Context, dsn, dir string) (*Simulator, error) {
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	s := &Simulator{dir: dir}
	cfg.ConnConfig.RuntimeParams["search_path"] = "flow, pg_catalog"
	cfg.ConnConfig.RuntimeParams["synchronous_commit"] = "off"
	cfg.PrepareConn = s.setClock
	sagastore.Prepare(cfg)
	s.pool, err = pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	s.cleaner, err = pgx.Connect(ctx, dsn)
	if err != nil {
		s.pool.Close()
		return nil, err
	}
	if _, err := s.cleaner.Exec(ctx, prepareSQL); err != nil {
		s.Close()
		return nil, fmt.Errorf("prepare database: %w", err)
	}
	return s, nil
}

// Close closes the simulator's connections.
func (s *Simulator) Close() {
	s.pool.Close()
	_ = s.cleaner.Close(context.Background())
}

func (s *Simulator) setClock(ctx context.Context, conn *pgx.Conn) (usable bool, err error) {
	data := conn.PgConn().CustomData()
	now := s.now.Format(time.RFC3339Nano)
	if data["now"] == now {
		return true, nil
	}
	data["now"] = now
	_, err = conn.Exec(ctx, "SELECT set_config('flow.now', $1, false)", now)
	return err == nil, err
}

// tick makes the next change later than the previous ones.
func (s *Simulator) tick() { s.now = s.now.Add(time.Millisecond) }

func (s *Simulator) reset(ctx context.Context) error {
	s.now = startTime
	_, err := s.cleaner.Exec(ctx, resetSQL)
	return err
}
