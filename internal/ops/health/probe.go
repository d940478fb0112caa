package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// round is one run of the catalog. It holds what several checks need, so that each is read once.
type round struct {
	Config
	slots *slotHistory

	now       time.Time // by the database's clock
	sources   sources.Set
	instances []heartbeat.Instance
	gaps      cdc.Gaps
	closed    cdc.Gaps // recently
	recovered dbidentity.FinishedRecovery
	// recovering holds the sources whose recovery is running, and "" for that of Ebb's database.
	recovering []string
	// recoveringManually holds those of them that an operator is recovering.
	recoveringManually []string
	// lockErr is the result of [pgsession.CheckLocks].
	lockErr error

	// These read on their first call.
	pingKafka func() error
	lag       func() (Snapshot, error)
	rejection func() (*inspect.Finding, error)
	outdated  func() error
	coverage  func() ([]audit.Coverage, error)
	work      func() (inspect.Work, error)

	// failure is set if Ebb's database is unusable, in which case no check runs.
	failure *inspect.Finding
	results []result
}

func newRound(ctx context.Context, c *Checker) *round {
	r := &round{Config: c.cfg, slots: c.slots, now: time.Now().UTC()}
	r.pingKafka = sync.OnceValue(func() error { return r.ping(ctx) })
	r.lag = once(ctx, r.readLag)
	r.rejection = once(ctx, r.readStoppage)
	r.outdated = sync.OnceValue(func() error { return r.checkOutdated(ctx) })
	r.coverage = once(ctx, func(ctx context.Context) ([]audit.Coverage, error) { return audit.ReadCoverage(ctx, r.Pool) })
	readWork := once(ctx, func(ctx context.Context) (inspect.Work, error) { return c.readWork(ctx, r.StatusConfig) })
	r.work = func() (inspect.Work, error) {
		work, err := readWork() // first, because the next call may wait for another probe's comparison with Kafka
		if outdated := r.outdated(); outdated != nil {
			return inspect.Work{}, outdated
		}
		return work, err
	}
	if err := pgsession.ReadUnlessLocked(ctx, r.DSN, r.load); err != nil {
		failure := DatabaseFinding(err)
		r.failure = &failure
	}
	return r
}

func once[T any](ctx context.Context, read func(context.Context) (T, error)) func() (T, error) {
	return sync.OnceValues(func() (T, error) {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		return read(ctx)
	})
}

var errNoTables = errors.New("Ebb's tables are missing") //nolint:staticcheck // Ebb is a name

func (r *round) load(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := r.Pool.QueryRow(ctx, "SELECT clock_timestamp() AT TIME ZONE 'UTC'").Scan(&r.now); err != nil {
		return auth.ExplainPostgres(err)
	}
	r.lockErr = pgsession.CheckLocks(ctx, r.Pool)
	if locked, ok := errors.AsType[*pgsession.LockedError](r.lockErr); ok && locked.BlocksReads {
		return locked
	}
	missing, err := pgsession.MissingTables(ctx, r.Pool, []string{cdc.OwnOutbox})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return errNoTables
	}
	err = sagastore.Schema(r.Namespace).Check(ctx, r.Pool)
	if migrate.IsMismatch(err) { // some roles cannot read the version
		return err
	}
	r.sources, err = sources.Load(ctx, r.Pool)
	if err != nil {
		return err
	}
	// This precedes the gaps and the identity, or a recovery that ends during the round would seem never to have run.
	r.recovering, r.recoveringManually, err = recovery.Running(ctx, r.Pool, append(r.sources.Names(), ""))
	if err != nil {
		return err
	}
	r.gaps, err = cdc.OpenGaps(ctx, r.Pool)
	if err != nil {
		return err
	}
	r.closed, err = cdc.RecentlyClosed(ctx, r.Pool)
	if err != nil {
		return err
	}
	r.recovered, err = dbidentity.LastRecovery(ctx, r.Pool)
	if err != nil {
		return err
	}
	r.instances, err = heartbeat.Instances(ctx, r.Pool)
	return err
}

// DatabaseFinding returns the finding for an error that prevents any use of Ebb's database.
func DatabaseFinding(err error) inspect.Finding {
	f := inspect.Finding{Subject: subjectDatabase, Severity: inspect.Error}
	pending, isPending := errors.AsType[*migrate.PendingError](err)
	changed, isChanged := errors.AsType[*migrate.ChangedError](err)
	locked, isLocked := errors.AsType[*pgsession.LockedError](err)
	switch {
	case isLocked:
		f.Code = DatabaseLocked
		f.Message = locked.Error()
		f.Fix = unlockFix(locked)
	case isPending:
		f.Code = DatabaseUnmigrated
		f.Message = fmt.Sprintf("the schema is at version %d, but this release requires version %d", pending.Have, pending.Want)
		f.Fix = suggest.Run(suggest.Migrate())
	case isChanged:
		f.Code = DatabaseUnmigrated
		f.Message = changed.Error()
		f.Fix.Note = "deploy a build with the original file"
	case errors.Is(err, errNoTables):
		f.Code = DatabaseUnmigrated
		f.Message = err.Error()
		f.Fix = suggest.Run(suggest.Migrate())
	default:
		f.Code = DatabaseUnreachable
		f.Message = "Ebb's database cannot be read: " + oneLine(err)
		f.Fix.Note = "start PostgreSQL, or correct `--dsn` or `EBB_DSN`; services resume automatically"
		f = withServerCause(f, err)
	}
	return f
}

// probes returns a probe for each subject.
func (r *round) probes() []*probe {
	var probes []*probe
	for _, subject := range []string{
		subjectDatabase, subjectOutbox, subjectKafka, subjectRegistry, subjectServices, subjectFiles, subjectSagas,
	} {
		probes = append(probes, &probe{round: r, subject: subject})
	}
	for _, v := range r.sources.Active() {
		probes = append(probes, &probe{round: r, subject: streamSubject(v.Aggregate), source: v})
	}
	return probes
}

// streamSubject returns the subject for a source, or for Ebb's own outbox if source is "".
func streamSubject(source string) string {
	if source == "" {
		return subjectOutbox
	}
	return "source " + source
}

// anyInstance reports whether any process matches, whether or not it is alive.
func (r *round) anyInstance(match func(heartbeat.Instance) bool) bool {
	return slices.ContainsFunc(r.instances, match)
}

// probe is what a check sees: the round, and the subject to examine.
type probe struct {
	*round
	subject string
	source  *sources.Version // nil unless the subject is a source
	result  result           // of the running check

	conn    *pgx.Conn // to the source's own database
	connErr error
	slot    *cdc.Slot // set by checkSlot if the slot is usable
}

func (p *probe) isSubjectOf(k check) bool {
	switch k.subject {
	case eachSource:
		return p.source != nil
	case eachStream:
		return p.subject == subjectOutbox || p.source != nil && p.source.HasStream()
	}
	return k.subject == p.subject
}

// sourceName returns the source's aggregate type, or "" for Ebb's own outbox.
func (p *probe) sourceName() string {
	if p.source == nil {
		return ""
	}
	return p.source.Aggregate
}

// stream returns the source's stream, or that of Ebb's own outbox.
func (p *probe) stream() cdc.Stream {
	if p.source == nil {
		return cdc.OwnStream(p.Slot)
	}
	return cdc.SourceStream(p.source.Spec, p.Slot)
}

// report adds findings. Their subject defaults to the probe's, and their severity to Error. The message
// of a source's finding is prefixed with the source's name.
func (p *probe) report(findings ...inspect.Finding) {
	for _, f := range findings {
		f.Subject = cmp.Or(f.Subject, p.subject)
		f.Severity = cmp.Or(f.Severity, inspect.Error)
		f.Since = f.Since.UTC()
		f.CheckedAt = p.now
		if p.source != nil && f.Code != CheckFailed {
			f.Message = p.subject + ": " + f.Message
		}
		p.result.Findings = append(p.result.Findings, f)
	}
}

// fail reports an error.
func (p *probe) fail(code inspect.Code, fix suggest.Fix, format string, args ...any) {
	p.report(inspect.Finding{Code: code, Message: fmt.Sprintf(format, args...), Fix: fix})
}

// warn reports a warning.
func (p *probe) warn(code inspect.Code, fix suggest.Fix, format string, args ...any) {
	p.report(inspect.Finding{Code: code, Severity: inspect.Warning, Message: fmt.Sprintf(format, args...), Fix: fix})
}

// summarize adds a phrase to the subject's line in the status.
func (p *probe) summarize(format string, args ...any) {
	p.result.Summary = append(p.result.Summary, fmt.Sprintf(format, args...))
}

// errSourceUnreachable skips the checks of a source's database. checkTable reports the cause.
var errSourceUnreachable = skip("its database is unreachable")

// database returns the database of the subject: a source's own, or else Ebb's. A check returns its
// error unchanged.
func (p *probe) database(ctx context.Context) (pgsession.Database, error) {
	if p.source == nil {
		return p.Pool, nil
	}
	dsn, err := p.source.Outbox.DSN("")
	if errors.Is(err, pgsession.ErrInvalidDSN) {
		p.connErr = err
		return nil, errSourceUnreachable
	}
	if err != nil {
		return nil, &unresolvedError{err}
	}
	if dsn == "" {
		return p.Pool, nil
	}
	if p.conn == nil && p.connErr == nil {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		p.conn, p.connErr = pgsession.Connect(ctx, dsn, "ebb-probe")
	}
	if p.connErr != nil {
		return nil, errSourceUnreachable
	}
	return p.conn, nil
}

func (p *probe) close(ctx context.Context) {
	if p.conn != nil {
		_ = p.conn.Close(context.WithoutCancel(ctx))
	}
}

func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

func formatTime(t time.Time) string { return t.UTC().Format(time.DateTime) + "Z" }
