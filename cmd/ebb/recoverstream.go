package main

import (
	"path/filepath"
	"time"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/service"
)

// infrastructure resolves the server addresses. If they belong to an `ebb up` that has exited, it
// runs the embedded servers until stop is called.
func (c *recoverCmd) infrastructure(e *env) (stop func(), err error) {
	if err := c.fill(true, true); err != nil {
		return nil, err
	}
	c.Slot = c.slot(c.where)
	if !c.embedded.kafka || !c.found.Exited() {
		return func() {}, nil
	}
	data := filepath.Dir(c.found.Path)
	lock, err := lockDir(data)
	if err != nil {
		return nil, err
	}
	flags := infraFlags{Data: data, Slot: c.Slot, Sync: true}
	if c.found.Postgres == "" {
		flags.Postgres = c.found.DSN
	}
	in := new(infra)
	if err := in.start(e, flags); err != nil {
		_ = in.stop(e.ctx)
		_ = lock.Close()
		return nil, err
	}
	c.DSN, c.Brokers, c.Registry = in.run.DSN, in.run.Brokers, in.run.Registry
	return func() {
		if err := in.stop(e.ctx); err != nil {
			e.log.Warn("stopping", "error", err)
		}
		_ = lock.Close()
	}, nil
}

// stream returns the configuration for republishing outbox events to Kafka.
func (c *recoverCmd) stream(e *env, s *service.Session, since time.Time) republish.Config {
	return republish.Config{
		Pool: s.Pool, Topics: topicSpecs(c.partitions(), 0), Since: since,
		Relay: relay.Config{DSN: c.DSN, Slot: c.Slot, Brokers: s.Kafka.Brokers, KafkaOptions: s.Kafka.Options, Logger: e.log},
	}
}
