package main

import (
	"errors"
	"os"
	"runtime/debug"
	"time"

	"github.com/ebbline/ebb/internal/console/manual"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/service"
)

// shutdownTimeout is the timeout for shutdown work. In-flight requests and calls have a separate
// setting.
const shutdownTimeout = 10 * time.Second

// serverFlags holds the flags for a service's HTTP servers.
type serverFlags struct {
	Ops string `help:"Listen address for the health, readiness and metrics endpoints." default:"127.0.0.1:0" env:"EBB_OPS" placeholder:"HOST:PORT" holds:"listener"`
	hostsFlag
	poolFlag
	Grace time.Duration `help:"Maximum time for in-flight work at shutdown. By default, calls may use their whole timeout, and HTTP requests have 10s." env:"EBB_GRACE" placeholder:"DURATION"`
}

// hostsFlag lists the host names that a server accepts.
type hostsFlag struct {
	Hosts []string `help:"Allowed hostnames for this server, such as orders.example.com. IP addresses, single-label names and names under .internal or .svc are always allowed." env:"EBB_HOSTS" placeholder:"NAME"`
}

// poolFlag sizes a service's connection pool.
type poolFlag struct {
	PoolSize int32 `help:"Maximum number of pooled PostgreSQL connections, at least 2. The default depends on the service." env:"EBB_POOL_SIZE" placeholder:"N"`
}

// withPool returns w with the pool size applied.
func (f poolFlag) withPool(w connFlags) connFlags {
	w.poolSize = f.PoolSize
	return w
}

type batchFlag struct {
	Batch int `help:"Maximum number of step claims or results per transaction." default:"256"`
}

type memoryFlag struct {
	MemoryBudget mebibytes `help:"Memory in MiB for fetched events, claimed steps and their responses, shared by all destinations. Allow the process 200 MiB plus twice this amount." default:"48" env:"EBB_MEMORY_BUDGET" placeholder:"MIB"`
}

// mebibytes is a positive size.
type mebibytes int32

// Validate is called by the flag parser.
func (m mebibytes) Validate() error {
	if m < 1 {
		return errors.New("must be at least 1")
	}
	return nil
}

func (m mebibytes) bytes() int64 { return int64(m) << 20 }

// limitMemory sets the runtime's soft memory limit for a process with the given memory budget, if any,
// unless GOMEMLIMIT is set. Far below the limit, the garbage collector runs rarely. The limit
// leaves room for the executable within the memory that memoryFlag documents.
func limitMemory(budget mebibytes) {
	const base mebibytes = 128
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(base.bytes() + 2*budget.bytes())
	}
}

// service returns the service that the flags describe.
func (e *env) service(name string, w connFlags, v serverFlags) service.Service {
	problems := func() []string {
		if e.gate == nil {
			return nil
		}
		return e.gate.Problems()
	}
	w = v.withPool(w)
	return service.Service{
		Config: w.serviceConfig(e), Name: name, Ops: v.Ops, Hosts: v.Hosts, Grace: v.Grace, Problems: problems, OnReady: e.onReady,
		Docs: manual.Handler(),
	}
}

// runService runs a service that opens its own connections.
func (e *env) runService(name string, env process.Env, g *lifecycle.Group, ops *lifecycle.Ops) error {
	if err := service.CheckSchema(e.ctx, env.DSN); err != nil {
		return err
	}
	return e.service(name, connFlags{}, serverFlags{}).RunGroup(e.ctx, env, g, ops)
}
