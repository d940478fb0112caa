package testkit

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

// Timeout is the timeout for every wait in a test. It exists to detect hangs, not to assert on
// timing.
const Timeout = time.Minute

// Eventually polls cond until it returns true. After [Timeout], it fails the test with cond's last
// message. A slow cond, such as one that runs a command, is polled less often because it competes
// for CPU with the code under test.
func Eventually(t testing.TB, cond func() (bool, string)) {
	t.Helper()
	deadline := time.NewTimer(Timeout)
	defer deadline.Stop()
	pause := time.Millisecond
	for {
		began := time.Now()
		ok, message := cond()
		if ok {
			return
		}
		select {
		case <-deadline.C:
			t.Fatalf("condition not met within %s: %s", Timeout, message)
		case <-time.After(min(pause+2*time.Since(began), 500*time.Millisecond)):
			pause = min(2*pause, 50*time.Millisecond)
		}
	}
}

// Receive returns the next value from a channel, or the zero value if it is closed. what describes
// the value in the timeout message.
func Receive[T any](t testing.TB, from <-chan T, what string) T {
	t.Helper()
	deadline := time.NewTimer(Timeout)
	defer deadline.Stop()
	select {
	case v := <-from:
		return v
	case <-deadline.C:
		t.Fatalf("timed out after %s waiting for %s", Timeout, what)
		panic("unreachable")
	}
}

// Concurrently calls f(0) to f(n-1) concurrently, each in its own goroutine, and returns when all
// have returned.
func Concurrently(t testing.TB, n int, f func(i int)) {
	t.Helper()
	var all sync.WaitGroup
	start := make(chan struct{})
	for i := range n {
		all.Go(func() {
			<-start
			f(i)
		})
	}
	close(start)
	Wait(t, &all, fmt.Sprintf("%d concurrent calls", n))
}

// Wait waits for a group of goroutines.
func Wait(t testing.TB, all *sync.WaitGroup, what string) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	Receive(t, done, what)
}

// Context returns a context for one operation in a test. It expires after [Timeout], so that a hung
// test fails at that operation instead of timing out the whole package. It outlives the test body,
// so cleanup functions can also use it.
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(context.Background(), Timeout, fmt.Errorf("timed out after %s", Timeout))
	t.Cleanup(cancel)
	return ctx
}

// AvoidMidnight waits until after midnight UTC if that is less than a minute away, for tests that
// depend on the date.
func AvoidMidnight(t testing.TB) {
	t.Helper()
	day := func(at time.Time) time.Time { return at.UTC().Truncate(24 * time.Hour) }
	Eventually(t, func() (bool, string) {
		now := time.Now()
		return day(now).Equal(day(now.Add(Timeout - 5*time.Second))), "waiting for midnight"
	})
}
