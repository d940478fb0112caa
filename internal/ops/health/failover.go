package health

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about failovers.
const (
	FailoverUnreviewed inspect.Code = "failover.unreviewed"
	FailoverUnsafe     inspect.Code = "failover.unsafe"
)

// checkFailovers reports the periods that the monitor's recoveries could not rule out as lost.
func checkFailovers(ctx context.Context, p *probe) error {
	failovers, err := dbidentity.UnreviewedFailovers(ctx, p.Pool)
	for _, f := range failovers {
		message := fmt.Sprintf("Ebb's database failed over and was recovered; commits between %s and %s that had not reached Kafka may be lost",
			formatTime(f.From), formatTime(f.To))
		if f.AllInDoubt != "" {
			message += "; all events of that period started in doubt, because " + f.AllInDoubt
		}
		message += "; orders that were open then may already have been refunded, so their later undos are in doubt"
		note := "clears this warning; first check that the operator actions of that period are in effect; " +
			"to spare yourself the questions about undos, give each undo that is not idempotent a `lookup`"
		p.report(inspect.Finding{
			Code: FailoverUnreviewed, Severity: inspect.Warning, Since: f.To, Message: message,
			Fix: suggest.Recover("").WithNote(note),
		})
	}
	return err
}

// checkLossless checks the settings of a server whose failovers are declared lossless.
func checkLossless(ctx context.Context, p *probe) error {
	switch {
	case p.source == nil && p.Lossless == nil:
		return unconfigured("only the monitor knows whether failovers are declared lossless")
	case p.source == nil && !*p.Lossless, p.source != nil && !p.source.Outbox.Lossless():
		return skip("failovers are not declared lossless")
	}
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	now, err := cdc.Observe(ctx, db, p.stream())
	if err != nil {
		return err
	}
	if risks := failoverRisks(now); len(risks) > 0 {
		p.warn(FailoverUnsafe, suggest.Fix{Note: "set up synchronous replication with slot synchronization, or remove the declaration"},
			"failovers are declared lossless, but %s", strings.Join(risks, "; "))
	}
	return nil
}

// failoverRisks lists the settings with which a failover can lose commits or the slot.
func failoverRisks(now cdc.Observation) (risks []string) {
	set := now.Settings
	if set.SynchronousStandbyNames == "" {
		risks = append(risks, "synchronous_standby_names is empty, so commits wait for no standby")
	}
	if set.SynchronousCommit == "local" || set.SynchronousCommit == "off" {
		risks = append(risks, "synchronous_commit is "+set.SynchronousCommit+", so commits wait for no standby")
	}
	if set.Version < 170000 {
		return append(risks, "the declaration has no effect before PostgreSQL 17, whose standbys synchronize slots")
	}
	if set.SynchronizedStandbySlots == "" {
		risks = append(risks, "synchronized_standby_slots is empty, so Kafka can receive commits that no standby has")
	}
	if now.Slot.Exists && !now.Slot.Failover {
		risks = append(risks, "replication slot "+now.Slot.Name+" was created without the failover option")
	}
	return risks
}

// StoppageCollector exports the one finding of a monitor that waits for a recovery, and that
// therefore runs no checks. It is recovery.running while a recovery that is worth waiting for holds
// the lock, and database.rejected otherwise. env needs no pool.
func StoppageCollector(env process.Env) prometheus.Collector {
	return prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) {
		ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
		defer cancel()
		code := DatabaseRejected
		if recovering, _ := readDatabaseRecovering(ctx, env); recovering { // after an error, someone has to look
			code = RecoveryRunning
		}
		ch <- prometheus.MustNewConstMetric(findingsDesc, prometheus.GaugeValue, 1, string(code), subjectDatabase, string(inspect.Error))
	})
}

// readDatabaseRecovering opens a connection of its own, because a recovery waits for those of the services to close.
func readDatabaseRecovering(ctx context.Context, env process.Env) (bool, error) {
	cfg, err := pgsession.Pool(env.DSN, "ebb-probe", 1)
	if err != nil {
		return false, err
	}
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return false, err
	}
	defer pool.Close()
	running, manual, err := recovery.Running(ctx, pool, []string{""})
	if err != nil {
		return false, err
	}
	instances, err := heartbeat.Instances(ctx, pool)
	if err != nil {
		return false, err
	}
	return isDatabaseRecovering(running, manual, instances), nil
}
