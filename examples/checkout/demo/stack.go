package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

const stockPerProduct = 1_000_000

type stackConfig struct {
	ebbBinary string
	// project is the directory that holds sources and consumers.
	project string
	// cannotAbort selects a provider that cannot cancel a payment during 3-D Secure.
	cannotAbort bool
	// network, if set, wraps the handlers of the shop and the APIs, so that a test can cause faults.
	network func(http.Handler) http.Handler
}

func (cfg stackConfig) behindNetwork(handler http.Handler) http.Handler {
	if cfg.network == nil {
		return handler
	}
	return cfg.network(handler)
}

// stack is the running shop, fake APIs and Ebb.
type stack struct {
	apis      *fakeapi.Server
	apiServer *httptest.Server
	shop      *httptest.Server
	console   *httptest.Server // forwards to Ebb's console, whose port changes with a restart
	db        *pgxpool.Pool
	ebb       *ebbProcess
}

// startStack starts everything, and returns once Ebb has applied the project's files.
func startStack(ctx context.Context, cfg stackConfig) (*stack, error) {
	// Ebb needs the shop's address before it starts the database that the shop needs.
	s := &stack{shop: httptest.NewUnstartedServer(nil)}
	shopURL := "http://" + s.shop.Listener.Addr().String()
	s.apis = fakeapi.New(fakeapi.Config{
		Stock:       map[string]int{"kettle": stockPerProduct, "mug": stockPerProduct, "sticker": stockPerProduct},
		CannotAbort: cfg.cannotAbort,
		WebhookURL:  shopURL + "/payment-webhooks",
	})
	s.apiServer = httptest.NewServer(cfg.behindNetwork(s.apis))
	s.console = httptest.NewServer(http.HandlerFunc(s.forwardToConsole))
	if err := s.start(ctx, cfg, shopURL); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (s *stack) start(ctx context.Context, cfg stackConfig, shopURL string) (err error) {
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	s.ebb, err = startEbb(cfg.ebbBinary, cfg.project, []string{
		"STOCK_URL=" + s.apiServer.URL + "/stock",
		"PAYMENTS_URL=" + s.apiServer.URL + "/psp",
		"SHIPPING_URL=" + s.apiServer.URL + "/shipping",
		"SHOP_URL=" + shopURL,
		"SHOP_WEBHOOK_SECRET=" + secret,
		"EBB_ALLOW_PRIVATE=127.0.0.0/8",
	})
	if err != nil {
		return err
	}
	addresses, err := s.ebb.waitForAddresses(ctx)
	if err != nil {
		return s.ebb.withLog(ctx, err)
	}
	s.db, err = s.openDatabase(ctx, addresses.DSN)
	if err != nil {
		return err
	}
	handler, err := shop.New(s.db).Handler(shop.Ebb{WebhookSecret: secret, ConsoleURL: s.console.URL})
	if err != nil {
		return err
	}
	s.shop.Config.Handler = cfg.behindNetwork(handler)
	s.shop.Start()
	// Rows that are older than the files would wait for an operator's decision.
	_, err = s.ebb.run(ctx, "apply")
	return err
}

// openDatabase returns a pool for Ebb's development database, whose port can change with a restart.
func (s *stack) openDatabase(ctx context.Context, dsn string) (*pgxpool.Pool, error) {
	cfg, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	cfg.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
		addresses, err := s.ebb.readAddresses()
		if err != nil {
			return err
		}
		current, err := pgx.ParseConfig(addresses.DSN)
		if err != nil {
			return err
		}
		conn.Port = current.Port
		return nil
	}
	return pgxpool.NewWithConfig(ctx, cfg)
}

func (s *stack) forwardToConsole(w http.ResponseWriter, r *http.Request) {
	unavailable := func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	addresses, err := s.ebb.readAddresses()
	if err != nil {
		unavailable(w, r, err)
		return
	}
	console, err := url.Parse(addresses.Console)
	if err != nil {
		unavailable(w, r, err)
		return
	}
	proxy := httputil.NewSingleHostReverseProxy(console)
	proxy.ErrorHandler = unavailable
	proxy.ServeHTTP(w, r)
}

// stop stops whatever has started, and deletes its data.
func (s *stack) stop() error {
	s.apiServer.Close()
	s.apis.Close()
	s.shop.Close()
	s.console.Close()
	if s.db != nil {
		s.db.Close()
	}
	if s.ebb == nil {
		return nil
	}
	return s.ebb.stop()
}
