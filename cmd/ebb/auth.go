package main

import (
	"fmt"
	"os"
	"os/user"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/services"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// authFlags holds the access control flags for the order API and the console.
type authFlags struct {
	Users       string `help:"File that defines users and authentication for the order API and console." env:"EBB_USERS" placeholder:"FILE" type:"path"`
	AllowAnyone bool   `help:"Allow listening on non-loopback addresses without --users. Anyone who can connect has full access." env:"EBB_ALLOW_ANYONE"`
}

// newGate returns the authentication gate for addr.
func (a authFlags) newGate(e *env, addr string) (*signin.Gate, error) {
	access := services.Access{UsersFile: a.Users, AllowAnyone: a.AllowAnyone, Operator: e.operator}
	gate, err := access.NewGate(addr, e.log)
	if err != nil {
		return nil, cmderr.Usage(err)
	}
	e.gate = gate
	return gate, nil
}

// auditInfo returns the audit information for a change made by this command.
func (e *env) auditInfo(reason string) sagastore.Action {
	return sagastore.Action{Who: e.operator, Reason: reason}
}

// isAudited reports whether a command line may add an entry to the audit log.
func isAudited(command *kong.Context) bool {
	flags := command.Flags()
	if slices.ContainsFunc(flags, func(f *kong.Flag) bool { return f.Name == "dry-run" && f.Target.Bool() }) {
		return false
	}
	suppliesReason := slices.Contains([]string{"apply", "source add", "source remove", "admin retention"}, command.Selected().Path())
	return suppliesReason || slices.ContainsFunc(flags, func(f *kong.Flag) bool { return f.Name == "reason" })
}

// osUser returns the OS user running the command. It includes the host name because accounts in
// containers are shared.
func osUser() string {
	name := os.Getenv("SUDO_USER")
	if u, err := user.Current(); err == nil && name == "" {
		name = u.Username
	}
	if name == "" {
		name = fmt.Sprint("user ", os.Getuid())
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + host
}
