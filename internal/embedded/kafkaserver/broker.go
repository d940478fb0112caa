package kafkaserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
)

// BrokerConfig configures the embedded broker.
type BrokerConfig struct {
	// DataDir stores records, topics, groups and the port, and is created if necessary. It is
	// required because all records would otherwise be kept in memory.
	DataDir string

	// Advertised is the address that clients are told to use, if they must go through a proxy.
	Advertised net.Addr

	// Sync makes acknowledged records survive power loss. Concurrent writes share an fsync. Without
	// Sync, records survive only a process crash, such as kill -9.
	Sync bool

	// Republishable reports whether a topic's producer retains its records until it has written to
	// another topic, and resends them all in order after a crash. With Sync, such records are
	// acknowledged without waiting for a flush, and are flushed with the next record of another topic.
	// Power loss may truncate such a topic below an offset that was already consumed, but resent
	// records never get lower offsets than before. If nil, no topic qualifies.
	Republishable func(topic string) bool

	// Logger receives log output. If nil, logging is disabled.
	Logger *slog.Logger

	flush func(dirs []string) error // for tests
}

func (c BrokerConfig) withDefaults() BrokerConfig {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.flush == nil {
		c.flush = flushDirs
	}
	return c
}

// Broker is a running single-node broker.
type Broker struct {
	addr    string
	cluster *kfake.Cluster
	reaper  *reaper
	lock    *os.File
	synced  string // data directory, if Sync is set

	closing  sync.Once
	closeErr error
}

// StartBroker starts a broker and returns once it is ready. The broker runs until Close is called.
// It listens on the previous run's port if that is free. Errors include [InUseError].
func StartBroker(cfg BrokerConfig) (*Broker, error) {
	if cfg.DataDir == "" {
		return nil, errors.New("embedded broker: missing DataDir")
	}
	cfg = cfg.withDefaults()
	b, err := startBroker(cfg)
	if err != nil {
		return nil, fmt.Errorf("embedded broker: %w", err)
	}
	cfg.Logger.Debug("kafkaserver: broker started", "addr", b.addr, "data_dir", cfg.DataDir)
	return b, nil
}

func startBroker(cfg BrokerConfig) (*Broker, error) {
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, err
	}
	lock, err := lockFile(filepath.Join(cfg.DataDir, "lock"))
	if err != nil {
		return nil, err
	}
	ln, err := listen(filepath.Join(cfg.DataDir, "port"), cfg.Logger)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	b := &Broker{addr: ln.Addr().String(), lock: lock}
	if err := b.start(cfg, ln); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	b.reaper, err = startReaper(b.cluster, b.addr, cfg.Logger)
	if err != nil {
		b.cluster.Close()
		return nil, errors.Join(err, lock.Close())
	}
	return b, nil
}

// start starts the cluster on ln.
func (b *Broker) start(cfg BrokerConfig, ln net.Listener) (err error) {
	if cfg.Advertised != nil {
		ln = advertisedListener{ln, cfg.Advertised}
	}
	data := filepath.Join(cfg.DataDir, "log")
	opts := []kfake.Opt{
		kfake.NumBrokers(1), kfake.DataDir(data), kfake.WithLogger(brokerLog{cfg.Logger}),
		kfake.ListenFn(func(string, string) (net.Listener, error) { return ln, nil }),
	}
	var f *flusher
	if cfg.Sync {
		if err := flushData(data); err != nil {
			return errors.Join(err, ln.Close())
		}
		f = newFlusher(cfg, data)
		ln = flushedListener{ln, f}
		b.synced = data
		opts = append(opts, kfake.MaxVersions(namedTopics()))
	}
	b.cluster, err = kfake.NewCluster(opts...)
	if err != nil {
		err = errors.Join(fmt.Errorf("data directory %s: %w", cfg.DataDir, err), ln.Close())
	}
	if f != nil {
		f.watch(b.cluster)
	}
	return err
}

// Addr returns the host:port that clients connect to.
func (b *Broker) Addr() string { return b.addr }

// Close stops the broker and, if Sync is set, flushes all data to disk. It is safe to call more
// than once.
func (b *Broker) Close() error {
	b.closing.Do(func() {
		b.reaper.close()
		b.cluster.Close()
		if b.synced != "" {
			b.closeErr = flushData(b.synced)
		}
		b.closeErr = errors.Join(b.closeErr, b.lock.Close())
	})
	return b.closeErr
}

// brokerLog forwards the broker's errors and warnings. It drops lower levels, which log every
// request.
type brokerLog struct{ log *slog.Logger }

func (l brokerLog) Logf(level kfake.LogLevel, format string, args ...any) {
	var to slog.Level
	switch level {
	case kfake.LogLevelError:
		to = slog.LevelError
	case kfake.LogLevelWarn:
		to = slog.LevelWarn
	default:
		return
	}
	if l.log.Enabled(context.Background(), to) {
		l.log.Log(context.Background(), to, "kafkaserver: broker", "message", fmt.Sprintf(format, args...))
	}
}
