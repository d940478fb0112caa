package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ebbline/ebb/producer/sample/order"
)

func pathID(r *http.Request) (int64, error) {
	text := r.PathValue("id")
	id, ok := parsePositive(text)
	if !ok || strconv.FormatInt(id, 10) != text {
		return 0, invalid(false, []order.Problem{{Field: "id", Detail: "must be an order ID (a positive integer)"}})
	}
	return id, nil
}

func parsePositive(text string) (n int64, ok bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n > 0
}

// parseFilter parses the query string of a list request.
func parseFilter(raw string) (order.Filter, error) {
	var (
		f   order.Filter
		bad validator
	)
	// Avoid url.URL.Query, which would change the filter by silently dropping malformed parameters.
	query, err := url.ParseQuery(raw)
	if err != nil {
		bad.report("query", "is not a valid query string; percent-encode the values")
		return f, bad.err(false)
	}
	if len(query) > maxFields {
		bad.report("query", "has more than %d parameters", maxFields)
		return f, bad.err(false)
	}
	number := func(name string, maxLen int64) int64 {
		n, ok := parsePositive(query.Get(name))
		if !ok || n > maxLen {
			bad.report(name, "must be an integer from 1 to %d", maxLen)
		}
		return n
	}
	for name, values := range query {
		if len(values) > 1 {
			bad.report(name, "is specified more than once")
		}
		switch value := values[0]; name {
		case "limit":
			f.Limit = int(number(name, order.MaxLimit))
		case "before":
			f.Before = number(name, 1<<63-1)
		case "status":
			status, err := order.ParseStatus(value)
			if err != nil {
				bad.report(name, "must be one of %v", order.Statuses())
			}
			f.Status = status
		case "customerId":
			if !utf8.ValidString(value) || value == "" || strings.ContainsRune(value, 0) {
				bad.report(name, "must be valid UTF-8 and not empty")
			}
			f.CustomerID = value
		case "attention":
			if value != "true" {
				bad.report(name, "must be true or omitted")
			}
			f.Attention = true
		default:
			bad.report(name, "is not a known parameter; valid parameters are limit, before, status, customerId, attention")
		}
	}
	slices.SortFunc(bad.list, func(x, y order.Problem) int { return strings.Compare(x.Field, y.Field) })
	return f, bad.err(false)
}

// nextPath returns the path of the next page with the same filter.
func nextPath(query url.Values, before int64) string {
	query.Set("before", strconv.FormatInt(before, 10))
	return "/api/orders?" + query.Encode()
}
