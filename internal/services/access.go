package services

import (
	"fmt"
	"log/slog"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/parse/address"
)

// Access says who may use the console.
type Access struct {
	// UsersFile is the path of the users file, or "" if nobody signs in.
	UsersFile string
	// AllowAnyone permits any listen address without a users file.
	AllowAnyone bool
	// Operator is the name of whoever uses a loopback address without signing in.
	Operator string
}

// NewGate returns the gate for a listen address, which may be "" if there is no listener. Without a users file, that must
// be a loopback address unless anyone is allowed.
func (a Access) NewGate(addr string, logger *slog.Logger) (*signin.Gate, error) {
	isExposed := addr != "" && !address.IsLoopbackListener(addr)
	if isExposed && a.UsersFile == "" && !a.AllowAnyone {
		return nil, fmt.Errorf("cannot listen on %s: a non-loopback address requires authentication; "+
			"set --users or EBB_USERS, or give everyone full access with --allow-anyone or EBB_ALLOW_ANYONE", addr)
	}
	anyone := "anonymous"
	if !a.AllowAnyone {
		anyone = a.Operator
	}
	gate, err := signin.NewGate(signin.Config{UsersFile: a.UsersFile, AnonymousName: anyone, Logger: logger})
	if err != nil {
		return nil, fmt.Errorf("--users or EBB_USERS: %w", err)
	}
	return gate, nil
}
