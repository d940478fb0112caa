package console

import (
	"fmt"
	"net/url"
)

// pager links to the other pages of a list. A path is empty if there is no such page.
type pager struct{ First, Previous, Next string }

// trailParameter is repeated for each page that the user has come through, and holds that page's cursor. The first
// page has the empty cursor. A list can then lead back although its query only reads forward.
const trailParameter = "back"

// maxTrail is the number of pages that a link remembers. It keeps a URL within the limits of proxies.
const maxTrail = 30

// numberCursor is the query of a list that is paged by number.
type numberCursor struct {
	After int64 `json:"after"`
}

// paginate returns the rows of a page, given up to pageSize+1 of them. The links pass the cursor of its last row as
// the parameter "after".
func paginate[T any](page *url.URL, rows []T, cursor func(T) any) ([]T, pager) {
	if len(rows) <= pageSize {
		return rows, newPager(page, "after", "")
	}
	rows = rows[:pageSize]
	return rows, newPager(page, "after", fmt.Sprint(cursor(rows[pageSize-1])))
}

// newPager returns links that keep the page's filters. parameter names the cursor, and next is that of the next
// page, or "" if there is none.
func newPager(page *url.URL, parameter, next string) pager {
	pathOf := func(cursor string, trail []string) string {
		query := page.Query()
		query.Del(parameter)
		query.Del(trailParameter)
		if cursor != "" {
			query.Set(parameter, cursor)
			query[trailParameter] = trail[max(len(trail)-maxTrail, 0):]
		}
		return withQuery(page.EscapedPath(), query)
	}
	var p pager
	current := page.Query().Get(parameter)
	var trail []string
	if current != "" {
		trail = page.Query()[trailParameter]
		p.First = pathOf("", nil)
	}
	if last := len(trail) - 1; last >= 0 {
		p.Previous = pathOf(trail[last], trail[:last])
	}
	if next != "" {
		p.Next = pathOf(next, append(trail, current))
	}
	return p
}
