package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/process/runfile"
)

// dataDirFlag holds the flag that locates the data directory of a running Ebb.
type dataDirFlag struct {
	Data string `help:"Data directory of a running ebb up instance, used to discover unset addresses. By default, parent directories are also searched for .ebb." default:".ebb" env:"EBB_DATA" type:"path" group:"Connection"`
}

// missingAddrError returns the usage error for an unset address, naming both the flag and the
// environment variable.
func (p dataDirFlag) missingAddrError(flag, variable string) error {
	parents := ""
	if here, err := os.Getwd(); err == nil && p.Data == filepath.Join(here, ".ebb") {
		parents = " or any parent directory within the project"
	}
	return cmderr.Usage(fmt.Errorf("no running instance found in %s%s, and %s is not set; "+
		"start `ebb up` or the Compose stack, set %s, or use %s", runfile.Path(p.Data), parents, variable, variable, flag))
}

// resolveURL returns url if it is set, and the server's URL from the run file otherwise. from
// describes the source of the URL for error messages.
func (p dataDirFlag) resolveURL(server, url, variable string, field func(runfile.File) string) (base, from string, err error) {
	if url != "" {
		return url, addressHint(variable, url), nil
	}
	r, err := p.findRunFile()
	base = field(r)
	switch {
	case err != nil:
		return "", "", err
	case base == "":
		return "", "", p.missingAddrError("--url", variable)
	case r.Exited():
		return "", "", cmderr.Unreachable(fmt.Errorf("%s is not running%s", server, r.Hint()))
	}
	return base, r.Hint(), nil
}

func (p dataDirFlag) findRunFile() (runfile.File, error) { return runfile.Find(p.Data) }
