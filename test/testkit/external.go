package testkit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// BrokersVariable is the environment variable that holds the addresses of a Kafka cluster to
	// use instead of the in-memory one.
	BrokersVariable = "EBB_TEST_BROKERS"
	// RegistryVariable is the environment variable that holds the URL of a schema registry to use
	// instead of the in-memory one.
	RegistryVariable = "EBB_TEST_REGISTRY"
)

// sharedLock is a lock on a resource shared by all tests in the process. It is reentrant within a
// test.
type sharedLock struct {
	lock sync.Mutex
	mu   sync.Mutex
	held testing.TB
}

func (u *sharedLock) acquire(t testing.TB) {
	u.mu.Lock()
	again := u.held == t
	u.mu.Unlock()
	if again {
		return
	}
	u.lock.Lock()
	u.hold(t)
	t.Cleanup(func() {
		u.hold(nil)
		u.lock.Unlock()
	})
}

func (u *sharedLock) hold(t testing.TB) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.held = t
}

// external guards the servers in both EBB_TEST_BROKERS and EBB_TEST_REGISTRY.
var external sharedLock

// externalKafka recreates the topics in an external cluster and deletes the groups of earlier
// tests.
func externalKafka(t testing.TB, brokers []string, topics map[string]int32) []string {
	t.Helper()
	external.acquire(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	require.NoError(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	Eventually(t, func() (bool, string) { return succeeded(dropGroups(t.Context(), admin)) })
	// Topic deletion and creation take a moment to propagate.
	Eventually(t, func() (bool, string) { return succeeded(dropTopics(t.Context(), admin, topics)) })
	for name, partitions := range topics {
		Eventually(t, func() (bool, string) {
			_, err := admin.CreateTopic(t.Context(), partitions, -1, nil, name)
			return succeeded(err)
		})
	}
	Eventually(t, func() (bool, string) { return succeeded(ready(t.Context(), admin, topics)) })
	return brokers
}

func succeeded(err error) (bool, string) { return err == nil, fmt.Sprint(err) }

func dropGroups(ctx context.Context, admin *kadm.Client) error {
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return err
	}
	for _, name := range groups.Groups() {
		if !strings.HasPrefix(name, "ebb.") {
			continue
		}
		if dropped, err := admin.DeleteGroups(ctx, name); err != nil {
			return err
		} else if err := dropped.Error(); err != nil { // members may still be leaving
			return fmt.Errorf("group %s: %w", name, err)
		}
	}
	return nil
}

func dropTopics(ctx context.Context, admin *kadm.Client, topics map[string]int32) error {
	dropped, err := admin.DeleteTopics(ctx, slices.Collect(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	for _, d := range dropped {
		if d.Err != nil && !errors.Is(d.Err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("topic %s: %w", d.Topic, d.Err)
		}
	}
	return nil
}

func ready(ctx context.Context, admin *kadm.Client, topics map[string]int32) error {
	ends, err := admin.ListEndOffsets(ctx, slices.Collect(maps.Keys(topics))...)
	if err != nil {
		return err
	}
	for name, partitions := range topics {
		if len(ends[name]) != int(partitions) {
			return fmt.Errorf("topic %s has %d of %d partitions", name, len(ends[name]), partitions)
		}
	}
	return ends.Error()
}

// Registry empties the registry in EBB_TEST_REGISTRY and returns its URL. It reports false if the
// variable is not set.
func Registry(t testing.TB) (string, bool) {
	t.Helper()
	base := strings.TrimRight(os.Getenv(RegistryVariable), "/")
	if base == "" {
		return "", false
	}
	external.acquire(t)
	client := &http.Client{Transport: &http.Transport{}, Timeout: time.Minute}
	defer client.CloseIdleConnections()
	call := func(method, path string, into any) {
		req, err := http.NewRequestWithContext(t.Context(), method, base+path, nil)
		require.NoError(t, err)
		resp, err := client.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		require.Less(t, resp.StatusCode, http.StatusMultipleChoices, "%s %s", method, path)
		require.NoError(t, json.NewDecoder(resp.Body).Decode(into))
	}
	var subjects []string
	call(http.MethodGet, "/subjects", &subjects)
	for _, s := range subjects {
		var versions []int
		for _, permanent := range []string{"", "?permanent=true"} { // soft delete, then hard delete
			call(http.MethodDelete, "/subjects/"+url.PathEscape(s)+permanent, &versions)
		}
	}
	return base, true
}
