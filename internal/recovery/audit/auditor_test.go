package audit_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/test/testkit"
)

const insertPriorRows = "INSERT INTO trips (aggregateid) SELECT 'prior' FROM generate_series(1, 7)"

func TestAuditor_FindsLostRowsInEveryLayout(t *testing.T) {
	t.Parallel()
	const uuid7 = `(overlay(lpad(to_hex((extract(epoch FROM clock_timestamp()) * 4096000)::bigint), 15, '0') PLACING '7' FROM 13 FOR 0)
		|| substr(gen_random_uuid()::text, 20))::uuid`
	for name, l := range map[string]layout{
		"serial ID":      serialID,
		"UUIDv7 ID":      randomID.with("ALTER TABLE trips ALTER id SET DEFAULT "+uuid7, ""),
		"indexed time":   indexedTime,
		"unindexed time": unindexedTime,
		"BRIN index":     unindexedTime.with("CREATE INDEX ON trips USING brin (at)", ""),
		"local time": randomID.with(`ALTER TABLE trips ADD "At" timestamp(3) DEFAULT timezone('Pacific/Honolulu', clock_timestamp())`,
			"time: At"),
		"ID in payload": indexedTime.with("ALTER TABLE trips ALTER payload SET DEFAULT jsonb_build_object('id', gen_random_uuid())", "id: $.id"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l.with(insertPriorRows, ""))
			s.deliver("a", "b", "c", "d")
			s.audit()
			s.requireClean()

			s.insert("lost")
			s.deliver("e", "f", "g")
			s.insert("last")
			s.audit()
			gap := s.requireGap(cdc.RowsMissing, "lost", "last")
			require.Equal(t, source, gap.Source)
			require.NotZero(t, gap.From)
			require.NotZero(t, gap.To)
			require.True(t, s.coverage().Through.After(s.lastTurn), "a loss does not stop the audit")
		})
	}
}

// The rows' local times are hours ahead of the session's clock.
func TestAuditor_FindsLostRowsInADatabaseWithUnusualDefaults(t *testing.T) {
	t.Parallel()
	localTime := randomID.with("ALTER TABLE trips ADD at timestamp DEFAULT clock_timestamp()", "time: at")
	s := newServiceAt(t, testkit.UnusualDB(t)+"&search_path=public", localTime)
	s.insert("published")
	s.publish("published")
	s.audit()
	s.requireClean()

	s.exec("INSERT INTO trips (aggregateid) VALUES ('M' || chr(252) || 'ller')")
	s.audit()
	s.requireGap(cdc.RowsMissing, "Müller")
}

func TestAuditor_FindsRowsThatShareOneTime(t *testing.T) {
	t.Parallel()
	s := newService(t, indexedTime)
	s.audit()
	s.exec("INSERT INTO trips (aggregateid, at) SELECT chr(n), now() FROM generate_series(ascii('a'), ascii('h')) n")
	s.publish("a", "h")
	s.audit()
	s.requireGap(cdc.RowsMissing, "b", "c", "d", "e", "f", "g")
}

func TestAuditor_RereadsRowsOfSlowTransactions(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{"serial ID": serialID, "time": indexedTime} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l)
			slow, err := s.db.Begin(t.Context())
			require.NoError(t, err)
			_, err = slow.Exec(t.Context(), "INSERT INTO trips (aggregateid) VALUES ('delivered'), ('lost')")
			require.NoError(t, err)
			s.deliver("a")
			s.audit()
			require.NoError(t, slow.Commit(t.Context()))
			s.publish("delivered")
			s.audit()
			s.requireClean()

			s.reread()
			s.requireGap(cdc.RowsMissing, "lost")
		})
	}
}

func TestAuditor_FutureTimeDoesNotAdvanceCursor(t *testing.T) {
	t.Parallel()
	s := newService(t, indexedTime)
	s.exec("INSERT INTO trips (aggregateid, at) VALUES ('future', now() + interval '1 year')")
	s.publish("future")
	s.audit()
	s.insert("lost")
	s.audit()
	s.requireGap(cdc.RowsMissing, "lost")
}

func TestAuditor_FollowsRestartedSequence(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.exec("INSERT INTO trips (id, aggregateid) VALUES (1000, 'ahead')")
	s.publish("ahead")
	s.audit()
	s.exec("DELETE FROM trips")
	s.deliver("a")
	s.audit()
	s.insert("lost")
	s.audit()
	s.requireGap(cdc.RowsMissing, "lost")
}

func TestAuditor_DoesNotFollowIDsWhoseSequenceIsBehind(t *testing.T) {
	t.Parallel()
	timed := serialID.with("ALTER TABLE trips ADD at timestamptz DEFAULT clock_timestamp()", "time: at")
	loseRowWithLowID := func(l layout) *service {
		s := newService(t, l)
		s.deliver("a")
		s.audit()
		s.exec("ALTER SEQUENCE trips_id_seq MINVALUE -1000 RESTART WITH -1000")
		s.insert("lost")
		s.audit()
		return s
	}
	loseRowWithLowID(timed).requireGap(cdc.RowsMissing, "lost")
	require.Equal(t, audit.Unauditable, loseRowWithLowID(serialID).coverage().State)
}

func TestAuditor_ReportsNoLoss(t *testing.T) {
	t.Parallel()
	shared := serialID.with("ALTER TABLE trips ADD kind text DEFAULT 'trip'", "aggregate: kind")
	for name, act := range map[string]func(*service){
		"rows of another source": func(s *service) {
			s.exec("INSERT INTO trips (aggregateid, kind) SELECT 'other', 'invoice' FROM generate_series(1, 4)")
		},
		"a dead letter": func(s *service) {
			s.exec("INSERT INTO trips (aggregateid, type) VALUES ('invalid', NULL)")
			s.publish("invalid")
		},
		"a row that the service overwrote": func(s *service) {
			s.deliver("ann")
			s.exec("UPDATE trips SET aggregateid = 'erased', payload = NULL")
		},
		"the latest row is deleted": func(s *service) {
			s.deliver("ann")
			s.audit()
			s.exec("DELETE FROM trips WHERE aggregateid = 'ann'")
		},
		"all rows are pruned": func(s *service) { s.exec("TRUNCATE trips") },
		"records expire":      func(s *service) { s.expireRecords() },
		"a record is far older than its row": func(s *service) {
			s.insert("old")
			r := s.records("old")[0]
			r.Timestamp = time.Now().Add(-72 * time.Hour)
			require.NoError(s.t, s.kafka.ProduceSync(s.t.Context(), r).FirstErr())
		},
		"a later record replaced it": func(s *service) {
			compact := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
			_, err := kadm.NewClient(s.kafka).AlterTopicConfigs(s.t.Context(), compact, topic)
			require.NoError(s.t, err)
			s.insert("twice", "twice")
			require.NoError(s.t, s.kafka.ProduceSync(s.t.Context(), s.records("twice")[1]).FirstErr())
		},
		"only the store has the event": func(s *service) {
			s.insert("stored")
			_, err := s.env.Pool.Exec(s.t.Context(), `INSERT INTO ebb.events
				(id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted)
				VALUES ($1, 'Booked', 'trip', 'stored', 1, 0, false)`, [16]byte(inbox.EventID(s.env.Namespace, source, "3")))
			require.NoError(s.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, shared)
			s.deliver("a", "b")
			s.audit()
			act(s)
			s.reread()
			s.requireClean()
		})
	}
}

func TestAuditor_ExpiredRecordsAreUnaudited(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.audit()
	s.deliver("a", "b")
	s.expireRecords()
	s.audit()
	s.requireClean()
	require.NotZero(t, s.coverage().ExpiredBefore)

	// The empty partitions do not excuse the rows that are written after the deletion.
	s.insert("lost")
	s.audit()
	s.requireGap(cdc.RowsMissing, "lost")
}

func TestAuditor_ExpiryOfAuditedRecordsExcusesNothing(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.deliver("a", "b")
	s.audit()
	s.insert("lost")
	s.expireRecords()
	s.audit()
	s.requireGap(cdc.RowsMissing, "lost")
}

func TestRun_DoesNotReadAllOldRowsOfTableWithoutTime(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.exec("INSERT INTO trips (aggregateid) SELECT 'old' FROM generate_series(1, 100)")
	s.publish("old")
	s.expireRecords()
	s.deliver("a", "b", "c", "d")
	defer s.confirm()()
	s.cfg.Source = source

	report, err := audit.Run(testkit.Context(t), s.cfg, time.Now().Add(-time.Hour))

	require.NoError(t, err)
	require.Empty(t, report.Skipped)
	require.GreaterOrEqual(t, report.Rows, 4)
	require.Less(t, report.Rows, 4+3*s.cfg.BatchSize)
}

func TestAuditor_DoesNotReopenClosedGaps(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{"serial ID": serialID, "time": indexedTime} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l)
			s.deliver("a")
			s.audit()
			s.insert("accepted")
			s.audit()
			require.NoError(t, cdc.CloseGaps(t.Context(), s.env.Pool, []cdc.Gap{s.requireGap(cdc.RowsMissing, "accepted")}, cdc.Accepted))
			s.insert("repaired")
			s.audit()
			s.publish("repaired")
			require.NoError(t, cdc.CloseGaps(t.Context(), s.env.Pool, []cdc.Gap{s.requireGap(cdc.RowsMissing, "repaired")}, cdc.Repaired))
			s.reread()
			s.requireClean()
		})
	}
}

func TestAuditor_WaitsForSlotAndRecovery(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.insert("in flight")
	require.NoError(t, s.auditor().RunOnce(t.Context(), source))
	require.Empty(t, s.gaps())
	require.Contains(t, s.coverage().Reason, "has no reader")

	_, err := s.env.Pool.Exec(t.Context(), "UPDATE ebb.audits SET stalls_at = now() - interval '1 s'")
	require.NoError(t, err)
	require.NoError(t, s.auditor().RunOnce(t.Context(), source))
	require.Equal(t, audit.Stalled, s.coverage().State)

	require.NoError(t, cdc.RecordGap(t.Context(), s.env.Pool, cdc.Gap{Source: source, Cause: cdc.SlotLost, Reason: "test"}))
	s.audit()
	s.requireGap(cdc.SlotLost)
	require.Equal(t, audit.Auditing, s.coverage().State, "the gap is the only problem")

	s.publish("in flight")
	require.NoError(t, cdc.CloseGaps(t.Context(), s.env.Pool, s.gaps(), cdc.Repaired))
	s.audit()
	s.requireClean()
}

func TestAuditor_SuggestedSQLMakesTableAuditable(t *testing.T) {
	t.Parallel()
	applySQL := func(s *service) {
		c := s.coverage()
		require.Equal(s.t, audit.Unauditable, c.State)
		for statement := range strings.SplitSeq(c.SQL, ";") {
			s.exec(statement)
		}
	}
	requireAudited := func(s *service) {
		s.audit()
		s.insert("lost")
		s.audit()
		s.requireGap(cdc.RowsMissing, "lost")
	}
	t.Run("column", func(t *testing.T) {
		t.Parallel()
		s := newService(t, randomID)
		s.deliver("a")
		s.audit()
		applySQL(s)
		s.register(s.parse("\n  time: created_at"))
		requireAudited(s)
	})
	t.Run("index", func(t *testing.T) {
		t.Parallel()
		s := newService(t, unindexedTime)
		s.exec("UPDATE pg_class SET reltuples = 2e6 WHERE oid = 'trips'::regclass")
		s.audit()
		applySQL(s)
		requireAudited(s)
	})
}

func TestAuditor_SharesWorkAndIsolatesSources(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections and never answers
	require.NoError(t, err)
	defer silent.Close()
	require.NoError(t, os.WriteFile(s.dsnFile+"2", fmt.Appendf(nil, "postgres://%s/db?connect_timeout=3600", silent.Addr()), 0o600))
	text := fmt.Appendf(nil, "aggregate: a\noutbox: {table: public.a, database: '${file:%s2}'}", s.dsnFile)
	unreachable, err := sources.Parse("a.yaml", text)
	require.NoError(t, err)
	_, err = s.store.Definitions.RegisterSource(t.Context(), unreachable)
	require.NoError(t, err)

	s.deliver("a", "b", "c", "d")
	s.insert("lost")
	defer s.confirm()()
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for range 2 {
		a, err := audit.New(s.cfg, 50*time.Millisecond)
		require.NoError(t, err)
		running.Go(func() { a.Run(ctx, s.store.Definitions.SourceFollower()) })
	}
	testkit.Eventually(t, func() (bool, string) { return len(s.gaps()) > 0, "no gap" })
	require.Equal(t, []string{"lost"}, s.gaps().Of(source)[0].Aggregates)
}

func TestAuditor_ExplainsWhereMissingRowsWent(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]layout{"serial ID": serialID, "time": indexedTime} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newService(t, l)
			s.insert("skipped")
			s.audit()
			require.Contains(t, s.requireGap(cdc.RowsMissing, "skipped").Reason, "Kafka; the outbox table has no child table")

			s.exec(`CREATE TABLE old_trips () INHERITS (trips); CREATE TABLE new_trips () INHERITS (trips);
				CREATE RULE route AS ON INSERT TO trips DO INSTEAD INSERT INTO new_trips VALUES (NEW.*)`)
			s.insert("routed")
			s.audit()
			require.Regexp(t, "stored in table public.new_trips; .* child tables public.new_trips and public.old_trips, rule route; "+
				"publication .* includes table public.trips;", s.requireGap(cdc.RowsMissing, "skipped", "routed").Reason)
		})
	}
}

func TestAuditor_CountsRowsThatWaitForRecovery(t *testing.T) {
	t.Parallel()
	s := newService(t, serialID)
	s.deliver("audited")
	s.audit()
	s.deliver("delivered")
	require.NoError(t, cdc.RecordGap(t.Context(), s.env.Pool, cdc.Gap{Source: source, Cause: cdc.SlotLost, Reason: "test"}))
	s.insert("a", "b")
	s.audit()
	require.Equal(t, 2, s.coverage().Waiting)

	s.publish("a", "b")
	require.NoError(t, cdc.CloseGaps(t.Context(), s.env.Pool, s.gaps(), cdc.Repaired))
	s.audit()
	require.Zero(t, s.coverage().Waiting)
}
