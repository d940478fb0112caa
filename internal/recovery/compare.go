package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/recovery/audit"
)

// Comparison is the part of a dry run that looks up each recent outbox row in Kafka. It finds the
// losses that leave no other trace, and works while services are running.
type Comparison struct {
	// Rows is nil unless the rows were compared.
	Rows *audit.Report `json:"comparison,omitempty"`

	failure error // rows are lost, or could not be compared
}

// compareRows compares the rows of one source, or of all streams if source is empty. previews are the results
// for the same sources.
func compareRows(ctx context.Context, cfg Config, source string, previews ...*StreamResult) Comparison {
	cfg.progress(0, 0, "comparing outbox rows with Kafka")
	since := cfg.Stream.Since
	if since.IsZero() {
		since = time.Now().Add(-audit.DefaultWindow)
	}
	report, err := audit.Run(ctx, audit.Config{Env: cfg.Env, Source: source, Decoder: cfg.Codec, SkipUnread: true}, since)
	if err != nil {
		return Comparison{failure: fmt.Errorf("compare outbox rows with Kafka: %w", err)}
	}
	return Comparison{Rows: report, failure: unexplained(*report, previews).Err(source != "")}
}

// unexplained returns a report without the missing rows that a preview accounts for. [audit.Report.Err] would suggest
// --since for them, which compares the whole table.
func unexplained(report audit.Report, previews []*StreamResult) *audit.Report {
	report.Missing = slices.DeleteFunc(slices.Clone(report.Missing), func(m audit.Missing) bool {
		return slices.ContainsFunc(previews, func(p *StreamResult) bool { return p.accountsFor(m) })
	})
	return &report
}

// accountsFor reports whether the next step that a preview names also decides what becomes of a missing row.
func (out *StreamResult) accountsFor(m audit.Missing) bool {
	if m.Source != out.Source {
		return false
	}
	if out.MayBeCopy { // nobody should be told to republish its rows
		return true
	}
	return out.Detected && out.Window != nil && !m.CreatedAt.Before(out.Window.Since)
}
