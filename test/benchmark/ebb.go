package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/schemas"
)

// ebb is a running `ebb up` with the shipped destinations. It creates orders as a service would,
// writing the order and its event in one transaction.
type ebb struct {
	cmd  *exec.Cmd
	log  string
	done chan struct{} // closed when the process exits

	db       *pgxpool.Pool
	registry *schemas.Client
	store    *postgres.Store
	sagas    *kgo.Client   // consumes the saga topic
	finished chan struct{} // receives one value per finished saga
}

// waitTimeout is the timeout for Ebb to start or to finish an order. It is generous to allow for
// busy machines.
const waitTimeout = 5 * time.Minute

// buildEbb builds ebb from the enclosing repository. The working directory must be this module's
// root.
func buildEbb(ctx context.Context, binary string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-C", "../..", "-buildvcs=false", "-o", binary, "./cmd/ebb")
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("build ebb: %w", err)
	}
	return nil
}

func startEbb(ctx context.Context, binary string, h host) (program, error) {
	data := filepath.Join(h.dir, "ebb")
	e := &ebb{log: data + ".log", done: make(chan struct{}), db: h.db, finished: make(chan struct{})}
	e.cmd = exec.Command(binary, "--log-level", "warn", "up", "--no-simulator", "--sync",
		"--postgres", h.dsn, "--data", data, "--http", "127.0.0.1:0")
	e.cmd.Env = os.Environ()
	for _, name := range []string{"INVENTORY", "FRAUDCHECK", "SHIPPING", "BILLING", "NOTIFICATIONS"} {
		e.cmd.Env = append(e.cmd.Env, name+"_URL="+h.api)
	}
	log, err := os.Create(e.log)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	e.cmd.Stdout, e.cmd.Stderr = log, log
	if err := e.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start ebb: %w", err)
	}
	go func() {
		_ = e.cmd.Wait()
		close(e.done)
	}()
	if err := e.connect(ctx, filepath.Join(data, "run.json")); err != nil {
		e.stop()
		return nil, err
	}
	return e, nil
}

// connect waits until ebb is ready and connects to its components.
func (e *ebb) connect(ctx context.Context, runFile string) error {
	waiting, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var at addresses
	for !at.ready(waiting, runFile) {
		select {
		case <-e.done:
			return e.failure("ebb up exited")
		default:
		}
		if !sleep.For(waiting, 20*time.Millisecond) {
			return e.failure("ebb up is not ready")
		}
	}
	var err error
	if e.registry, err = schemas.NewClient(schemas.ClientConfig{URLs: at.Registry}); err != nil {
		return err
	}
	if err := e.registry.Warm(ctx); err != nil {
		return err
	}
	if e.store, err = postgres.New(postgres.Config{Pool: e.db, Encoder: schemas.NewCodec(e.registry)}); err != nil {
		return err
	}
	// Large fetches use less CPU on the machine being measured.
	e.sagas, err = kgo.NewClient(kgo.SeedBrokers(at.Brokers...), kgo.ConsumeTopics(schemas.TopicSaga),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.FetchMinBytes(32<<10), kgo.FetchMaxWait(20*time.Millisecond))
	if err != nil {
		return err
	}
	go e.watch()
	return nil
}

// addresses holds the addresses that `ebb up` writes to run.json.
type addresses struct {
	HTTP     string   `json:"http"`
	Brokers  []string `json:"brokers"`
	Registry []string `json:"registry"`
}

func (a *addresses) ready(ctx context.Context, runFile string) bool {
	text, err := os.ReadFile(runFile)
	if err != nil || json.Unmarshal(text, a) != nil {
		return false
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.HTTP+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// watch consumes terminal saga events until the client is closed.
func (e *ebb) watch() {
	for {
		fetches := e.sagas.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		fetches.EachRecord(func(r *kgo.Record) {
			for _, h := range r.Headers {
				if h.Key != schemas.HeaderEventType || string(h.Value) != schemas.EventSagaCompleted &&
					string(h.Value) != schemas.EventSagaCompensated {
					continue
				}
				select {
				case e.finished <- struct{}{}:
				case <-e.done:
				}
			}
		})
	}
}

func (e *ebb) order(ctx context.Context, customer string) error {
	amount, err := order.ParseAmount(orderAmount, 2)
	if err != nil {
		return err
	}
	n := order.New{CustomerID: customer, Amount: amount, Currency: "USD", ShippingType: order.Domestic}
	if _, err := e.store.Create(ctx, n, order.Request{}); err != nil {
		return err
	}
	late := time.NewTimer(waitTimeout)
	defer late.Stop()
	select {
	case <-e.finished:
		return nil
	case <-e.done:
		return e.failure("ebb up exited")
	case <-late.C:
		return e.failure(fmt.Sprintf("no saga finished within %s", waitTimeout))
	}
}

func (*ebb) open() int     { return 1000 }
func (*ebb) table() string { return "orders.orders" }

func (e *ebb) totals(ctx context.Context) (l ledger, err error) {
	err = e.db.QueryRow(ctx,
		`SELECT count(*) FILTER (WHERE s.state = 'COMPENSATED'), count(*) FILTER (WHERE s.state IS DISTINCT FROM 'COMPENSATED'),
	(SELECT count(*) FROM ebb.calls WHERE sent), (SELECT count(*) FROM ebb.calls WHERE settled AND direction = 'undo')
FROM orders.orders o LEFT JOIN ebb.sagas s ON s.id = o.created_event`).Scan(&l.Rejected, &l.Charged, &l.Calls, &l.Undone)
	return l, err
}

// failure returns an error that includes the tail of ebb's log.
func (e *ebb) failure(what string) error {
	text, _ := os.ReadFile(e.log)
	return fmt.Errorf("%s; last lines of the log:\n%s", what, text[max(0, len(text)-2000):])
}

func (e *ebb) stop() {
	_ = e.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-e.done:
	case <-time.After(30 * time.Second):
		_ = e.cmd.Process.Kill()
		<-e.done
	}
	if e.sagas != nil {
		e.sagas.Close()
	}
	if e.registry != nil {
		e.registry.Close()
	}
}
