package console

import (
	"net/http"
	"net/url"

	"github.com/ebbline/ebb/internal/ops/inspect"
)

// auditView is one page of the audit log, latest first.
type auditView struct {
	Filter  inspect.AuditFilter
	Entered url.Values // the form shows a time as it was entered, such as "2h"
	Entries []inspect.AuditEntry
	Pager   pager
}

// Filtered reports whether the page may omit entries.
func (v auditView) Filtered() bool { return v.Filter != inspect.AuditFilter{} }

// Actions returns the choices of the action filter.
func (auditView) Actions() []string { return inspect.AuditActions }

func (c *Console) audit(r *http.Request) (v auditView, err error) {
	if err := readQuery(r, &v.Filter); err != nil {
		return v, err
	}
	v.Entered = r.URL.Query()
	entries, err := inspect.Audit(r.Context(), c.StatusConfig, v.Filter, pageSize+1)
	v.Entries, v.Pager = paginate(r.URL, entries, func(e inspect.AuditEntry) any { return e.Cursor })
	return v, err
}
