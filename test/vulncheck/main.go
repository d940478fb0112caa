// Command vulncheck reads the output of "govulncheck -format json" from standard input and exits 1
// if it reports a reachable vulnerability that is not exempt. It exists because govulncheck has no
// option to suppress an advisory.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// vulnerability is an advisory in one module. An advisory can affect several modules.
type vulnerability struct{ id, module string }

const hamba = "github.com/hamba/avro/v2"

// exempt lists the advisories for hamba's decoders, which Ebb never calls. See SECURITY.md.
var exempt = []vulnerability{{"GO-2026-5046", hamba}, {"GO-2026-5047", hamba}, {"GO-2026-5048", hamba}}

var (
	errVulnerable    = errors.New("found reachable vulnerabilities; run govulncheck ./... for call traces")
	errInvalidReport = errors.New("invalid govulncheck report")
)

// message is one value of govulncheck's JSON stream.
type message struct {
	Config struct {
		Protocol  string `json:"protocol_version"`
		ScanLevel string `json:"scan_level"`
	}
	Finding struct {
		OSV   string
		Trace []struct{ Module, Function string } // starts at the vulnerable symbol
	}
}

func main() {
	if err := run(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "vulncheck:", err)
		os.Exit(1)
	}
}

func run(report io.Reader, out io.Writer) error {
	found, err := reachable(report)
	if err != nil {
		return fmt.Errorf("%w: %w", errInvalidReport, err)
	}
	for _, v := range found {
		status := "exempt"
		if !slices.Contains(exempt, v) {
			status = "FAIL"
			err = errVulnerable
		}
		_, _ = fmt.Fprintf(out, "%s: %s in %s\n", status, v.id, v.module)
	}
	return err
}

// reachable returns the vulnerabilities in called code, on which govulncheck's text mode fails.
func reachable(report io.Reader) ([]vulnerability, error) {
	decoder := json.NewDecoder(report)
	var header message
	if err := decoder.Decode(&header); err != nil {
		return nil, err
	}
	// Other scan levels report no functions, so every finding would appear unreachable.
	if header.Config.Protocol != "v1.0.0" || header.Config.ScanLevel != "symbol" {
		return nil, fmt.Errorf("expected a symbol scan with protocol v1.0.0, got %+v", header.Config)
	}
	var found []vulnerability
	for {
		var m message
		if err := decoder.Decode(&m); errors.Is(err, io.EOF) {
			return found, nil
		} else if err != nil {
			return nil, err
		}
		if trace := m.Finding.Trace; len(trace) > 0 && trace[0].Function != "" {
			if v := (vulnerability{m.Finding.OSV, trace[0].Module}); !slices.Contains(found, v) {
				found = append(found, v)
			}
		}
	}
}
