package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

func TestStatus_PrintsNotesAsNoProblem(t *testing.T) {
	t.Parallel()
	now := time.Now()
	note := inspect.Note{Message: "2 events caused no call.", Latest: now.Add(-time.Hour), Fix: suggest.Run(suggest.Why("order/7"))}
	var out strings.Builder
	statusPrinter{}.print(&out, health.Status{CheckedAt: now, Notes: []inspect.Note{note}, Pipeline: []health.Component{{}}})
	require.Regexp(t, `^Nothing needs action\n.*\n\nNotes\n  2 events caused no call. The latest was 60 min ago.\n.*ebb why order/7`,
		out.String())
}
