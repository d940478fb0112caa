package console

import (
	"net/http"

	"github.com/ebbline/ebb/ops/inspect"
)

// auditInput is an inspect.AuditFilter as entered by the user.
type auditInput struct {
	Who    string `json:"who"`
	Action string `json:"action"`
	Target string `json:"target"`
	Since  string `json:"since"`
	Until  string `json:"until"`
	After  string `json:"after"`
}

// auditView is one page of the audit log, latest first.
type auditView struct {
	Filter  auditInput
	Entries []inspect.AuditEntry
	Pager   pager
}

// Filtered reports whether the page may omit entries.
func (v auditView) Filtered() bool { return v.Filter != auditInput{} }

func (c *Console) audit(r *http.Request) (v auditView, err error) {
	if err := readQuery(r, &v.Filter); err != nil {
		return v, err
	}
	filter := inspect.AuditFilter{Who: v.Filter.Who, Action: v.Filter.Action, Target: v.Filter.Target, After: v.Filter.After}
	filter.Since, filter.Until, err = parseTimeRange(v.Filter.Since, v.Filter.Until)
	if err != nil {
		return v, err
	}
	entries, err := inspect.Audit(r.Context(), c.StatusConfig, filter, pageSize+1)
	v.Entries, v.Pager = paginate(r.URL, entries, func(e inspect.AuditEntry) any { return e.Cursor })
	return v, err
}
