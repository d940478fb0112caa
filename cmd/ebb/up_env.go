package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
)

// rejectUnusedSettings returns a usage error if environ sets a variable that other commands use but
// `ebb up` would ignore. Unknown variables are allowed because destination files may refer to them.
func rejectUnusedSettings(command *kong.Context, environ []string) error {
	var known, applied, unused []string
	for _, node := range command.Model.Leaves(false) {
		for _, flag := range slices.Concat(node.AllFlags(false)...) {
			known = append(known, flag.Envs...)
		}
	}
	for _, flag := range command.Flags() {
		applied = append(applied, flag.Envs...)
	}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		credential := strings.HasPrefix(name, "EBB_KAFKA_") || strings.HasPrefix(name, "EBB_REGISTRY_") // these have no flags
		setting := strings.HasPrefix(name, "EBB_") && slices.Contains(known, name)                      // files can refer to others
		if value != "" && (credential || setting) && !slices.Contains(applied, name) {
			unused = append(unused, name)
		}
	}
	if len(unused) == 0 {
		return nil
	}
	slices.Sort(unused)
	hint := ""
	if slices.Contains(unused, "EBB_DSN") {
		hint = "; to use an existing database, set EBB_POSTGRES"
	}
	return cmderr.Usage(fmt.Errorf("`ebb up` runs all services on its own infrastructure and does not support %s: run `unset %s`%s",
		strings.Join(unused, ", "), strings.Join(unused, " "), hint))
}
