package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// eventMasks hides the event fields that flow into redacted fields. It applies every version of a source's
// destinations to all of its events, so that neither a change of a file nor a replay reveals a value.
type eventMasks struct {
	masks
	store   *sagastore.Store
	sources sources.Set
	paths   map[string][]config.Path // by source, computed on first use
}

func loadEventMasks(ctx context.Context, store *sagastore.Store) (eventMasks, error) {
	m, err := loadMasks(ctx, store.Definitions)
	if err != nil {
		return eventMasks{}, err
	}
	set, err := store.Definitions.Sources(ctx)
	return eventMasks{masks: m, store: store, sources: set, paths: map[string][]config.Path{}}, err
}

// pathsOf returns the masked parts of a source's events. A file that cannot be parsed masks everything.
func (m eventMasks) pathsOf(source string) []config.Path {
	paths, known := m.paths[source]
	if known {
		return paths
	}
	for _, v := range m.all {
		if v.Aggregate != source {
			continue
		}
		file, err := parsedFile(v)
		if err != nil {
			paths = append(paths, config.WholeDocument)
			break
		}
		paths = append(paths, file.origins.Event...)
	}
	m.paths[source] = paths
	return paths
}

// maskEvent masks the fields of an event's body, and any other field that repeats one of their values.
func (m eventMasks) maskEvent(source string, content []byte) []byte {
	_, masked := httpcall.NewRedactor(config.Redact{Body: m.pathsOf(source)}).Response(nil, content)
	return masked
}

// maxExcerptLength is the length in bytes to which an excerpt is truncated.
const maxExcerptLength = 120

// excerpt returns the masked start of a body, which is JSON or nil, as one line. If the store encrypts events or the body
// is unreadable, it returns a note in parentheses.
func (m eventMasks) excerpt(source string, body []byte) string {
	var line bytes.Buffer
	switch {
	case m.store.Keys.EncryptsData():
		return "(encrypted)"
	case json.Compact(&line, body) != nil:
		return "(no readable payload)"
	}
	return truncate(string(m.maskEvent(source, line.Bytes())), maxExcerptLength)
}

// maskingSources returns the sources whose events have masked parts. The result is never nil.
func (m eventMasks) maskingSources() []string {
	names := []string{}
	for _, v := range m.sources {
		if v.Number == 1 && len(m.pathsOf(v.Aggregate)) > 0 {
			names = append(names, v.Aggregate)
		}
	}
	return names
}

// masksEveryCustomer reports whether any version of a source file takes the customer from a masked part.
func (m eventMasks) masksEveryCustomer(source string) bool {
	return m.sources.First(source, func(s *sources.Spec) bool {
		customer := s.Customer.Path
		return customer != nil && slices.ContainsFunc(m.pathsOf(source), func(p config.Path) bool { return p.Covers(customer) })
	}) != nil
}

// storedEvent is a create event as it is stored.
type storedEvent struct {
	id        saga.ID
	source    string
	encrypted bool
	body      []byte
}

// An idField is a kind of ID that is copied from a create event into an indexed column.
type idField struct {
	condition string // matches the stored forms $1
	valuesIn  func(sources.Facts) []string
}

var (
	customerField = idField{"customer = ANY ($1)", func(f sources.Facts) []string { return []string{f.Customer} }}
	searchField   = idField{"search && $1", func(f sources.Facts) []string { return f.Search }}
)

// visibleIDs returns the values that a field has in the masked event. Users may read or match an ID only if it is
// among them, so an ID that repeats a redacted value is as hidden as that value.
func (m eventMasks) visibleIDs(e storedEvent, field idField) []string {
	content := e.body
	if e.encrypted {
		var err error
		content, err = m.store.Keys.DecryptEvent(content, e.id)
		if err != nil {
			return nil
		}
	}
	content = m.maskEvent(e.source, content)
	var ids []string
	for _, v := range m.sources { // an earlier version may have named another field
		if v.Aggregate == e.source {
			ids = append(ids, field.valuesIn(v.Facts(content))...)
		}
	}
	return ids
}

// customer returns the customer that users may read, or render.Mask. stored is a keyed hash if the event is
// encrypted. The body is needed only in that case, or if the source is one of maskingSources.
func (m eventMasks) customer(e storedEvent, stored string) string {
	if stored == "" || !e.encrypted && len(m.pathsOf(e.source)) == 0 {
		return stored
	}
	for _, id := range m.visibleIDs(e, customerField) {
		if m.store.Keys.IsStoredForm(stored, id) {
			return id
		}
	}
	return render.Mask
}

// hiddenMatches returns the events in which a field has the value id, but is masked. Only an admin may match
// them, because a match confirms a guess. forms are the stored forms of id. The result is never nil.
func (m eventMasks) hiddenMatches(ctx context.Context, cfg StatusConfig, field idField, id string, forms []string) ([]string, error) {
	hidden := []string{}
	masking := m.maskingSources()
	if cfg.Admin || len(masking) == 0 {
		return hidden, nil
	}
	sql := "SELECT id, aggregate_type, encrypted, body FROM ebb.events WHERE " + field.condition + " AND aggregate_type = ANY ($2)"
	rows, _ := cfg.Pool.Query(ctx, sql, forms, masking) // ForEachRow returns the error
	var e storedEvent
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&e.id), &e.source, &e.encrypted, &e.body}, func() error {
		if !slices.Contains(m.visibleIDs(e, field), id) {
			hidden = append(hidden, e.id.String())
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read matching events: %w", err)
	}
	return hidden, nil
}

// customerMatch selects the events of a customer.
type customerMatch struct {
	forms  []string // the values of ebb.events.customer
	hidden []string // the IDs of the events that the user may not match
}

// matchCustomer looks up Customer, without its surrounding spaces unless a customer has them. It returns ErrConfidential
// rather than match nothing in a whole source.
func (f Filter) matchCustomer(ctx context.Context, cfg StatusConfig) (customerMatch, error) {
	if f.Customer == "" {
		return customerMatch{}, nil
	}
	masks, err := loadEventMasks(ctx, cfg.Store)
	if err != nil {
		return customerMatch{}, err
	}
	for _, source := range masks.maskingSources() {
		if !cfg.Admin && (f.Source == "" || f.Source == source) && masks.masksEveryCustomer(source) {
			return customerMatch{}, fmt.Errorf("source %s: %w", source, ErrConfidential)
		}
	}
	exact, err := masks.matchCustomer(ctx, cfg, f.Customer)
	if err != nil {
		return customerMatch{}, err
	}
	if pasted.Trim(f.Customer) == f.Customer {
		return exact, nil
	}
	var exists bool
	err = cfg.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.events WHERE customer = ANY ($1) AND id <> ALL ($2::text[]::uuid[]))",
		exact.forms, exact.hidden).Scan(&exists)
	if err != nil {
		return customerMatch{}, fmt.Errorf("find customer: %w", err)
	}
	if exists {
		return exact, nil
	}
	return masks.matchCustomer(ctx, cfg, pasted.Trim(f.Customer))
}

// matchCustomer selects the events that have exactly this customer.
func (m eventMasks) matchCustomer(ctx context.Context, cfg StatusConfig, customer string) (customerMatch, error) {
	forms, err := cfg.Store.Keys.StoredForms(ctx, customer)
	if err != nil {
		return customerMatch{}, err
	}
	hidden, err := m.hiddenMatches(ctx, cfg, customerField, customer, forms)
	return customerMatch{forms: forms, hidden: hidden}, err
}

// CustomerCondition returns the condition on the customer of the event with the given alias.
func (p Predicate) CustomerCondition(event string) string {
	return when(p.Customer != "", event+".customer = ANY (@customer_forms) AND "+event+".id <> ALL (@hidden::text[]::uuid[])")
}
