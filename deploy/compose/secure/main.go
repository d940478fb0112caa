// Command secure generates the secrets for deploy/compose/secure.yml and grants each Kafka user the
// permissions it needs.
//
//	secure secrets [--renew] DIR            generate certificates and passwords
//	secure grants --brokers HOST:PORT DIR   create Kafka users with their passwords and ACLs
//
// Both subcommands are idempotent and are run by the Compose file. Secrets are written to one
// directory per container, and each directory is a volume that only that container mounts. To
// reproduce this setup elsewhere, see secrets.go for the secrets and grants.go for the permissions.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/ebbline/ebb/internal/process/names"
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "secure:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errors.New("missing command: expected secrets or grants")
	}
	flags := flag.NewFlagSet(args[0], flag.ContinueOnError)
	renew := flags.Bool("renew", false, "regenerate certificates but keep passwords")
	brokers := flags.String("brokers", "kafka:9095", "address of a Kafka listener that accepts client certificates")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	if flags.NArg() != 1 {
		return errors.New("expected one directory: the secrets directory or the admin certificate directory")
	}
	switch args[0] {
	case "secrets":
		return makeSecrets(flags.Arg(0), *renew)
	case "grants":
		ns, err := names.Parse(os.Getenv("EBB_NAMESPACE"))
		if err != nil {
			return err
		}
		return grant(ctx, ns, *brokers, flags.Arg(0))
	}
	return fmt.Errorf("unknown command %s: expected secrets or grants", args[0])
}
