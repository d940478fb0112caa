package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// load creates one order per tick, up to the program's concurrency limit, until ctx is canceled. It
// closes warm once warmup orders have finished, and returns when all orders have.
func load(ctx context.Context, p program, pace <-chan time.Time, warmup int, warm chan<- struct{}) error {
	var created, ended atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for range p.open() {
		g.Go(func() error {
			for {
				select {
				case <-ctx.Done():
				case <-pace:
				}
				if ctx.Err() != nil {
					return nil
				}
				if err := p.order(context.WithoutCancel(ctx), customer(created.Add(1))); err != nil {
					return err
				}
				if ended.Add(1) == int64(warmup) {
					close(warm)
				}
			}
		})
	}
	return g.Wait()
}

// customer returns the customer name for the nth order. The API rejects every tenth order, rotating
// through the destinations.
func customer(n int64) string {
	if n%10 != 0 {
		return fmt.Sprintf("customer-%d", n)
	}
	at := []string{"inventory", "fraudCheck", "shipping", "billing"}[n/10%4]
	return fmt.Sprintf("customer-%d-reject-%s", n, at)
}
