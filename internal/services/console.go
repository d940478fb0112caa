package services

import (
	"context"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/manual"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
)

// AddConsole registers the console as the catch-all handler on mux, and lets gate store sign-outs in
// Ebb's database.
func AddConsole(mux *http.ServeMux, s *service.Session, gate *signin.Gate) error {
	gate.Revocations = signin.PostgresRevocations{Pool: s.Pool}
	client, err := s.Kafka.NewMetadataClient()
	if err != nil {
		return err
	}
	s.OnClose(client.Close)
	cfg := console.Config{
		StatusConfig:  inspect.StatusConfig{Env: s.Env, Store: s.Store, KafkaClient: client},
		Backfill:      TopicScanner(s),
		Decoder:       s.Codec,
		CheckWritable: func(ctx context.Context) error { return checkWritable(ctx, s) },
	}
	cfg.Checks = health.NewChecker(health.Config{
		StatusConfig: cfg.StatusConfig, Identity: func(context.Context) error { return s.Guard.Verified() },
	})
	c, err := console.New(cfg)
	if err != nil {
		return err
	}
	mux.Handle("/", c)
	return nil
}

// TopicScanner returns a function that reads the topic for events that had no destination.
func TopicScanner(s *service.Session) bulk.Backfill {
	return func(ctx context.Context, v *sagastore.Version, from, until time.Time) error {
		client, err := s.Kafka.NewClient(kgo.ClientID("ebb-replay"), kgo.KeepControlRecords(),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		if err != nil {
			return err
		}
		defer client.Close()
		n, err := inbox.Topic{Env: s.Env, Client: client, Decoder: s.Codec, Store: s.Store}.Backfill(ctx, v, from, until)
		if n > 0 {
			s.Logger.InfoContext(ctx, "read unrouted events from the topic", "events", n)
		}
		return err
	}
}

// PublicHandler returns the client-facing handler. It serves health checks and the documentation
// without authentication, and h to authenticated users.
func PublicHandler(g *signin.Gate, ops *lifecycle.Ops, h http.Handler) http.Handler {
	mux := http.NewServeMux()
	ops.Status(mux)
	mux.Handle(manual.Path, manual.Handler())
	mux.Handle("/", g.Handler(h))
	return mux
}

// checkWritable returns an error until the database identity is verified and the encoder is loaded.
func checkWritable(ctx context.Context, s *service.Session) error {
	if err := s.Guard.Verified(); err != nil {
		return err
	}
	return s.Encoder.Check(ctx)
}
