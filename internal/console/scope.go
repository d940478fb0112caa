package console

import (
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// scope is the sources that a page or a table is about. It decides what their aggregates are called, and which of
// their facts have a column.
type scope struct {
	types []string // sorted, each once
	files sources.Set
}

// readScope returns the scope of the given aggregate types, or of all sources if none is known.
func (c *Console) readScope(ctx context.Context, types ...string) (s scope, err error) {
	s.files, err = c.Store.Definitions.Sources(ctx)
	if err != nil {
		return s, err
	}
	s.types = slices.Compact(slices.Sorted(slices.Values(types)))
	s.types = slices.DeleteFunc(s.types, func(t string) bool { return t == "" })
	if len(s.types) == 0 {
		s.types, err = inspect.AggregateTypes(ctx, c.Store.Definitions)
	}
	return s, err
}

// These return the words of package explain for the scope.
func (s scope) Noun() string       { return explain.Noun(s.types) }
func (s scope) Nouns() string      { return explain.Nouns(s.types) }
func (s scope) None() string       { return explain.None(s.types) }
func (s scope) Count(n int) string { return explain.Count(n, s.types) }
func (s scope) IDHeading() string  { return explain.IDHeading(s.types) }

// MixesSources reports whether an ID alone would be ambiguous.
func (s scope) MixesSources() bool { return len(s.types) > 1 }

// HasTotal reports whether a source declares an amount. For an unknown source, "", it reports whether any does.
func (s scope) HasTotal(source string) bool {
	if source == "" {
		return s.TotalHeading() != ""
	}
	return inspect.HasTotal(s.files, source)
}

// TotalHeading returns the heading of the column of amounts, or "" if there is no such column.
func (s scope) TotalHeading() string {
	return totalHeading(slices.DeleteFunc(slices.Clone(s.types), func(t string) bool { return !inspect.HasTotal(s.files, t) }))
}

// totalHeading returns a heading such as "Booking total" for sources that have totals, or "" if there are none.
func totalHeading(types []string) string {
	if len(types) == 0 {
		return ""
	}
	return wording.Capitalize(explain.TotalNoun(types))
}

// HasCustomer reports whether a source declares a customer.
func (s scope) HasCustomer(source string) bool { return !s.files.Get(source).Customer.IsZero() }

// HasCustomers reports whether any of the sources does.
func (s scope) HasCustomers() bool { return slices.ContainsFunc(s.types, s.HasCustomer) }
