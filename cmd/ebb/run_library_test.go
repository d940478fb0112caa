package main

import (
	"context"
	"slices"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	library "github.com/ebbline/ebb"
	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/inventory"
)

// A team that moves from `ebb run all` to a program of its own must not lose a setting. No error may quote one.
func TestLibrary_ReadsEveryVariableOfRunAll(t *testing.T) {
	leaves := model(t).Leaves(false)
	runAll := leaves[slices.IndexFunc(leaves, func(n *kong.Node) bool { return n.Path() == "run all" })]
	var variables []string
	for _, flag := range runAll.Flags {
		variables = append(variables, flag.Envs...)
	}
	require.Contains(t, variables, "EBB_KEEP")

	for _, variable := range variables {
		t.Run(variable, func(t *testing.T) {
			t.Setenv("EBB_DSN", "host="+t.TempDir())
			t.Setenv("EBB_BROKERS", "127.0.0.1:1")
			t.Setenv(variable, "postgres://ebb:hunter@2@db/ebb")
			client := consumers.NewClient(consumers.Config{})
			consumers.Add(client, "inventory", inventory.NewHandler(""))
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // valid settings must not start anything

			err := library.Run(ctx, client)
			require.ErrorContains(t, err, variable)
			require.NotContains(t, err.Error(), "hunter")
		})
	}
}
