package main

import (
	"context"
	"fmt"
	"net"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/process/lifecycle"
)

// listenPprof opens the pprof listener. addr must be a loopback address because profiles expose
// memory and command-line arguments.
func listenPprof(ctx context.Context, addr string) (net.Listener, error) {
	if !address.IsLoopbackListener(addr) {
		return nil, cmderr.Usage(fmt.Errorf("--pprof %s: must be a loopback address, such as 127.0.0.1:6060", addr))
	}
	return lifecycle.Listen(ctx, addr, "--pprof")
}
