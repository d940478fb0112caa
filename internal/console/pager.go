package console

import (
	"fmt"
	"net/url"
)

// pager links to the other pages of a list. A path is empty if there is no such page.
type pager struct{ First, Next string }

// numberCursor is the query of a list that is paged by number.
type numberCursor struct {
	After int64 `json:"after"`
}

// paginate returns the rows of a page, given up to pageSize+1 of them. The links keep the page's filters,
// and pass the cursor of its last row as the parameter "after".
func paginate[T any](page *url.URL, rows []T, cursor func(T) any) ([]T, pager) {
	var p pager
	query := page.Query()
	if query.Get("after") != "" {
		query.Del("after")
		p.First = withQuery(page.EscapedPath(), query)
	}
	if len(rows) > pageSize {
		rows = rows[:pageSize]
		query.Set("after", fmt.Sprint(cursor(rows[pageSize-1])))
		p.Next = withQuery(page.EscapedPath(), query)
	}
	return rows, p
}
