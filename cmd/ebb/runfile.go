package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/runfile"
)

// dataDir holds the flag that locates the data directory of a running Ebb.
type dataDir struct {
	Data string `help:"Data directory of a running ebb up instance, used to discover unset addresses. By default, parent directories are also searched for .ebb." default:".ebb" env:"EBB_DATA" type:"path"`
}

// missing returns the usage error for an unset address, naming both the flag and the environment
// variable.
func (p dataDir) missing(flag, variable string) error {
	above := ""
	if here, err := os.Getwd(); err == nil && p.Data == filepath.Join(here, ".ebb") {
		above = " or any parent directory"
	}
	return cmderr.Usage(fmt.Errorf("no running instance found in %s%s, and %s is not set; run `ebb up`, set %s, or use %s",
		runfile.Path(p.Data), above, variable, variable, flag))
}

// resolve returns url if it is set, and the server's URL from the run file otherwise. from
// describes the source of the URL for error messages.
func (p dataDir) resolve(server, url, variable string, in func(runfile.File) string) (base, from string, err error) {
	if url != "" {
		return url, addressFrom(variable, url), nil
	}
	r, err := p.find()
	switch base = in(r); {
	case err != nil:
		return "", "", err
	case base == "":
		return "", "", p.missing("--url", variable)
	case r.Exited():
		return "", "", cmderr.Unreachable(fmt.Errorf("%s is not running%s", server, r.Hint()))
	}
	return base, r.Hint(), nil
}

func (p dataDir) find() (runfile.File, error) { return runfile.Find(p.Data) }
