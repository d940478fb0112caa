package services

import (
	"context"
	"errors"
	"net/http"
	"os"

	"github.com/ebbline/ebb/internal/console/manual"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/recovery/failover"
	"github.com/ebbline/ebb/internal/store/service"
)

// allPoolSize leaves room for the connections outside the pool, so that a replica with two sources uses at most 30.
const allPoolSize = 12

// RunConfig configures RunAll.
type RunConfig struct {
	// AllConfig needs no Worker, Lookup or Failovers, and its Service needs only a name and settings.
	AllConfig
	// HTTP is the listen address of the console.
	HTTP string
	// Lossless declares that a failover of Ebb's database loses no commit.
	Lossless bool
}

// RunAll runs the services of [AddAll] in production, until ctx is canceled or one of them fails. It is the body of both
// `ebb run all` and ebb.Run, and therefore changes no setting of the process.
//
// It neither migrates nor applies files. Two replicas with different files would overwrite each
// other's versions during a rollout, and a faulty file should fail where someone is watching.
//
// It has one pool, under the owner's role. The monitor needs that role, and several pools in one
// process would not keep a compromised console from using it. That pool opens no connection until
// Kafka has confirmed the database's identity, so the monitor's checks wait if Kafka is down at the
// start.
func RunAll(ctx context.Context, cfg RunConfig) error {
	svc := cfg.Service
	svc.Handlers = cfg.Handlers.Names()
	svc.Docs = manual.Handler()
	svc.Problems = cfg.Gate.Problems
	env, err := svc.CheckedEnv(ctx)
	if err != nil {
		return err
	}
	failovers, err := failover.New(FailoverConfig(svc.Config, cfg.Lossless))
	if err != nil {
		return err
	}
	svc.API, err = svc.Listen(ctx, "http", cfg.HTTP)
	if err != nil {
		return err
	}
	defer svc.API.Close()

	all := cfg.AllConfig
	all.Service = svc
	all.Worker = process.WorkerName()
	all.Lookup = Lookup()
	all.Failovers = failovers
	setup := func(g *lifecycle.Group, ops *lifecycle.Ops, s *service.Session) error {
		return AddAll(g, ops, http.NewServeMux(), s, all)
	}
	task := svc.SessionTask(ctx, env, allPoolSize, setup)
	task.Check = RecoverAndCheck(failovers, task.Check)
	task.WaitMetrics = health.StoppageCollector(env)
	return svc.Supervise(ctx, task)
}

// RejectSeparateSettings returns an error if the environment has a setting that only the separate services can honor.
// program names the caller of [RunAll].
//
// A team that runs Kafka Connect gains little from saving a few small processes, so one process
// supports only the relay.
func RejectSeparateSettings(program string) error {
	if os.Getenv("EBB_CONNECT_URL") != "" {
		return errors.New(program + " streams with the relay, and does not support EBB_CONNECT_URL; unset it, or run the separate " +
			"services; if Debezium already streams your sources, first switch to the relay, as docs/guides/managed-services.md describes")
	}
	if os.Getenv("EBB_DESTINATION") != "" {
		return errors.New(program + " calls every destination, and does not support EBB_DESTINATION; unset it, or use `ebb run consumer`")
	}
	return nil
}
