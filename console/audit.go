package console

import (
	"net/http"

	"github.com/ebbline/ebb/ops/inspect"
)

// auditView is one page of the audit log, latest first.
type auditView struct {
	Entries      []inspect.AuditEntry
	After, Older string // cursors of this page and the next
}

func (c *Console) audit(r *http.Request) (v auditView, err error) {
	var in struct {
		After string `json:"after"`
	}
	if err := readQuery(r, &in); err != nil {
		return v, err
	}
	v.After = in.After
	v.Entries, err = inspect.Audit(r.Context(), c.Pool, in.After, pageSize+1)
	if len(v.Entries) > pageSize {
		v.Older = v.Entries[pageSize-1].Cursor
		v.Entries = v.Entries[:pageSize]
	}
	return v, err
}
