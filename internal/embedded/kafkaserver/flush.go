package kafkaserver

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"
)

// flusher implements group commit for the broker's files. Concurrent responses share a flush, and
// many need none. By contrast, kfake.SyncWrites syncs two files per batch and partition on the
// single goroutine that handles all requests.
//
//	request ─▶ note ─▶ broker writes files, builds response ─▶ wait ─▶ flush ─▶ send response
//
// A flush failure is permanent, because the kernel may have dropped the data and report success on
// the next fsync. No responses are sent after one.
type flusher struct {
	cfg  BrokerConfig
	data string // the broker's data directory
	// ready is closed once the observer is installed. No connections are accepted until then.
	ready chan struct{}

	mu sync.Mutex
	// seen counts requests. The broker handles them sequentially, so all but the latest have
	// finished.
	seen int64
	// written maps each directory to the latest request that wrote to it. urgent is the latest
	// request whose response must wait for a flush, or 0.
	written map[string]int64
	urgent  int64
	waiting *flush // for responses that missed the current flush
	running bool
	err     error
}

// flush is a single flush shared by the responses waiting for it.
type flush struct {
	// dirs holds the directories that had been written to when the flush began.
	dirs []string
	// finishedRequests is the number of requests that had finished writing when the flush began.
	finishedRequests int64

	done chan struct{}
	err  error
}

func newFlusher(cfg BrokerConfig, data string) *flusher {
	return &flusher{cfg: cfg, data: data, ready: make(chan struct{}), written: map[string]int64{}}
}

// watch starts observing the cluster's requests and lets clients connect. A nil cluster means that
// startup failed and the listener is closed.
func (f *flusher) watch(cluster *kfake.Cluster) {
	if cluster != nil {
		observe(cluster, allKeys, func(req kmsg.Request) { f.markDirty(f.writes(req)) })
	}
	close(f.ready)
}

// namedTopics returns request versions in which producers identify topics by name rather than by
// IDs that only the broker can resolve.
func namedTopics() *kversion.Versions {
	v := kversion.Stable()
	v.SetMaxKeyVersion(int16(kmsg.Produce), 12)
	return v
}

// writes returns the directories that a request may write to without an fsync, and reports whether
// its response must wait for a flush.
func (f *flusher) writes(req kmsg.Request) (dirs []string, urgent bool) {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		for _, t := range req.Topics {
			urgent = urgent || f.cfg.Republishable == nil || !f.cfg.Republishable(t.Topic)
			for _, p := range t.Partitions {
				dirs = append(dirs, filepath.Join(f.data, "partitions", url.PathEscape(t.Topic)+"-"+strconv.Itoa(int(p.Partition))))
			}
		}
		return dirs, urgent
	case *kmsg.ListOffsetsRequest:
		return nil, true // an end offset that clients have seen must not be reused for other records
	case *kmsg.FetchRequest, *kmsg.HeartbeatRequest, *kmsg.MetadataRequest, *kmsg.OffsetFetchRequest, *kmsg.ApiVersionsRequest:
		return nil, false
	default:
		// Group and producer state. Losing an offset only causes redelivery.
		return []string{f.data}, false
	}
}

func (f *flusher) markDirty(dirs []string, urgent bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seen++
	if urgent {
		f.urgent = f.seen
	}
	for _, dir := range dirs {
		f.written[dir] = f.seen
	}
}

// wait blocks until a response may be sent.
func (f *flusher) wait() error {
	f.mu.Lock()
	if f.err != nil || f.urgent == 0 {
		defer f.mu.Unlock()
		return f.err
	}
	if f.waiting == nil {
		f.waiting = &flush{done: make(chan struct{})}
	}
	mine := f.waiting
	if !f.running {
		f.running = true
		go f.run()
	}
	f.mu.Unlock()
	<-mine.done
	return mine.err
}

// run flushes until no responses are waiting.
func (f *flusher) run() {
	for next := f.begin(); next != nil; next = f.begin() {
		err := f.cfg.flush(next.dirs)
		f.finish(next, err)
	}
}

// begin takes the flush that responses are waiting for, and fixes what it covers. If there is none, it
// returns nil, and run must end.
func (f *flusher) begin() *flush {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.waiting
	if next == nil {
		f.running = false
		return nil
	}
	f.waiting = nil
	next.dirs = slices.Collect(maps.Keys(f.written))
	next.finishedRequests = f.seen - 1 // the latest request may still be writing
	return next
}

// finish forgets the writes that a flush has covered, and releases its responses. err is its result.
func (f *flusher) finish(ended *flush, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && f.err == nil {
		f.err = fmt.Errorf("failed to flush records to disk: %w", err)
		f.cfg.Logger.Error("kafkaserver: broker stopped serving requests; fix the disk error and restart it", "error", f.err)
	}
	maps.DeleteFunc(f.written, func(_ string, request int64) bool { return request <= ended.finishedRequests })
	if f.urgent <= ended.finishedRequests {
		f.urgent = 0
	}
	ended.err = f.err
	close(ended.done)
}

// flushData flushes all files in a data directory. The last records of a killed process may still
// be in the page cache, and this process treats them as durable.
func flushData(data string) error {
	partitions := filepath.Join(data, "partitions")
	entries, err := os.ReadDir(partitions)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	dirs := []string{data}
	for _, e := range entries {
		dirs = append(dirs, filepath.Join(partitions, e.Name()))
	}
	return flushDirs(dirs)
}

// flushDirs flushes the directories and their files. It ignores missing directories, which
// result from rejected requests and deleted topics.
func flushDirs(dirs []string) error {
	paths := map[string]bool{} // directories may share parents
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		paths[dir] = true
		paths[filepath.Dir(dir)] = true
		for _, e := range entries {
			if e.Type().IsRegular() {
				paths[filepath.Join(dir, e.Name())] = true
			}
		}
	}
	var g errgroup.Group
	for path := range paths {
		g.Go(func() error {
			if err := syncPath(path); !errors.Is(err, os.ErrNotExist) {
				return err
			}
			return nil
		})
	}
	return g.Wait()
}

// flushedListener accepts connections whose responses wait for the flusher.
type flushedListener struct {
	net.Listener
	flusher *flusher
}

func (l flushedListener) Accept() (net.Conn, error) {
	<-l.flusher.ready
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return flushedConn{conn, l.flusher}, nil
}

type flushedConn struct {
	net.Conn
	flusher *flusher
}

// Write sends a response after any required flush.
func (c flushedConn) Write(response []byte) (int, error) {
	if err := c.flusher.wait(); err != nil {
		return 0, err
	}
	return c.Conn.Write(response)
}
