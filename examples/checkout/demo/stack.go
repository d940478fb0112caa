package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http/httptest"

	"github.com/jackc/pgx/v5/pgxpool"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

// stack is the running shop, fake APIs and Ebb.
type stack struct {
	apis      *fakeapi.Server
	apiServer *httptest.Server
	shop      *httptest.Server
	db        *pgxpool.Pool
	ebb       *ebbProcess
}

// startStack starts everything, and returns once Ebb has applied the project's files.
func startStack(ctx context.Context, ebbBinary, project string) (*stack, error) {
	s := &stack{apis: fakeapi.New(map[string]int{"kettle": 100, "mug": 100})}
	s.apiServer = httptest.NewServer(s.apis)
	// Ebb needs the shop's address before it starts the database that the shop needs.
	s.shop = httptest.NewUnstartedServer(nil)
	if err := s.start(ctx, ebbBinary, project); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (s *stack) start(ctx context.Context, ebbBinary, project string) (err error) {
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	s.ebb, err = startEbb(ebbBinary, project, []string{
		"STOCK_URL=" + s.apiServer.URL + "/stock",
		"PAYMENTS_URL=" + s.apiServer.URL + "/psp",
		"SHIPPING_URL=" + s.apiServer.URL + "/shipping",
		"SHOP_URL=http://" + s.shop.Listener.Addr().String(),
		"SHOP_WEBHOOK_SECRET=" + secret,
		"EBB_ALLOW_PRIVATE=127.0.0.0/8",
	})
	if err != nil {
		return err
	}
	dsn, err := s.ebb.waitForDatabase(ctx)
	if err != nil {
		return s.ebb.withLog(ctx, err)
	}
	s.db, err = pgxpool.New(ctx, dsn)
	if err != nil {
		return err
	}
	s.shop.Config.Handler, err = shop.New(s.db).Handler(secret)
	if err != nil {
		return err
	}
	s.shop.Start()
	// Ebb does not deliver events that are older than the files.
	return s.ebb.run(ctx, "apply")
}

// stop stops whatever has started, and deletes its data.
func (s *stack) stop() error {
	s.shop.Close()
	s.apiServer.Close()
	if s.db != nil {
		s.db.Close()
	}
	if s.ebb == nil {
		return nil
	}
	return s.ebb.stop()
}
