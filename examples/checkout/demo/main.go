// Command demo takes seven orders through the checkout example and prints what the APIs recorded.
// It runs the shop, the fake APIs and Ebb on free ports, and deletes their data when it exits.
//
// Run it with `make checkout` in the repository's root.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ebb := flag.String("ebb", "ebb", "path of the ebb binary")
	project := flag.String("project", ".", "directory that holds sources and consumers")
	flag.Parse()
	if err := run(*ebb, *project); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func run(ebb, project string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	fmt.Println("Starting Ebb, the shop and the fake APIs. The first run may download PostgreSQL.")
	s, err := startStack(ctx, stackConfig{ebbBinary: ebb, project: project})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	return s.play(ctx, os.Stdout, stories)
}
