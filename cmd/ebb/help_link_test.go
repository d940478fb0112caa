package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/wording"
)

func TestHelpLinks_LeadToTheConsole(t *testing.T) {
	t.Parallel()
	const entry = "/docs/guides/troubleshoot.md#call-blocked"
	blocked := wording.Headline{Title: "Refund blocked"}
	data := dataDirFlag{Data: t.TempDir()}
	require.Equal(t, entry+" (at the console's address)", consoleURLFlag{}.helpLinks(data).to(blocked))

	require.NoError(t, runfile.File{PID: os.Getpid(), HTTP: "http://127.0.0.1:8080"}.Write(data.Data))
	require.Equal(t, "http://127.0.0.1:8080"+entry, consoleURLFlag{}.helpLinks(data).to(blocked))

	configured := consoleURLFlag{ConsoleURL: "https://ebb.example.com/"}.helpLinks(data)
	require.Equal(t, "https://ebb.example.com"+entry, configured.to(blocked))
	require.Empty(t, configured.to(wording.Headline{}))
}

func TestStatus_LinksEachProblemToItsEntry(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	printer := statusPrinter{links: helpLinks{consoleURL: "https://ebb.example.com"}}
	printer.print(&out, health.StatusOf(inspect.Finding{Code: health.KafkaUnreachable, Severity: inspect.Error}))
	require.Contains(t, out.String(), "help: https://ebb.example.com/docs/guides/troubleshoot.md#kafka-unreachable\n")
}
