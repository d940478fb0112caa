package main

import (
	"cmp"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/schemas"
)

// topicFlags configures the topics that a command creates.
type topicFlags struct {
	Partitions  int32 `help:"Partition count for new topics. With 0, the count is 12, or 1 when connected to ebb up." default:"0"`
	Replication int16 `help:"Replication factor for new topics. With 0, it is at least 3 if the cluster has as many brokers." default:"0"`
}

// installation returns a configuration with only the topic settings. It must be called after
// resolveAddrs.
func (f topicFlags) installation(w connFlags) provision.Config {
	return provision.Config{Partitions: cmp.Or(f.Partitions, w.partitions()), Replication: f.Replication}
}

// openInstallation connects to Ebb's database and Kafka for a command that registers files.
func (e *env) openInstallation(w connFlags, slot slotFlag, t topicFlags, c connectorFlags) (provision.Config, func(), error) {
	if err := w.resolveAddrs(true); err != nil {
		return provision.Config{}, nil, err
	}
	cfg, err := c.configure(t.installation(w), w.Namespace, slot.slot(w))
	if err != nil {
		return cfg, nil, err
	}
	cfg.Env, cfg.Store, err = e.dialer(slot.withSlot(w)).Registrar(e.ctx)
	if err != nil {
		return cfg, nil, err
	}
	codec, closeCodec := e.openCodec(w, cfg.Pool)
	cfg.Decoder = codec
	return cfg, func() {
		closeCodec()
		cfg.Pool.Close()
	}, nil
}

// openCodec returns a codec and a function that closes it. Without a usable schema registry, the codec
// decodes only JSON. openCodec must be called after resolveAddrs.
func (e *env) openCodec(w connFlags, pool *pgxpool.Pool) (*schemas.Codec, func()) {
	registry, err := w.serviceConfig(e).RegistryClient(pool)
	if err != nil {
		e.log.WarnContext(e.ctx, "Avro payloads cannot be decoded", "error", err)
		return schemas.NewCodec(nil), func() {}
	}
	return schemas.NewCodec(registry), registry.Close
}

// openInstallationIfRunning is like openInstallation, but returns a configuration without addresses
// if there are none, as in a project where `ebb up` is not running.
func (e *env) openInstallationIfRunning(w connFlags, slot slotFlag, t topicFlags, c connectorFlags) (provision.Config, func(), error) {
	r, err := w.findRunFile()
	if err != nil {
		return provision.Config{}, nil, err
	}
	if w.DSN != "" || r.DSN != "" && !r.Exited() {
		return e.openInstallation(w, slot, t, c)
	}
	w.runFile = r
	w.Namespace = cmp.Or(w.Namespace, r.Namespace)
	cfg, err := c.configure(provision.Config{}, w.Namespace, slot.slot(w))
	if err != nil {
		return cfg, nil, err
	}
	w.Brokers = nil
	cfg.Env, err = e.dialer(slot.withSlot(w)).Env()
	return cfg, func() {}, err
}
