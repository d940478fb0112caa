package inspect

import (
	"context"
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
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
	m, err := loadMasks(ctx, store)
	if err != nil {
		return eventMasks{}, err
	}
	set, err := store.Sources(ctx)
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
		file, err := m.file(v)
		if err != nil {
			paths = append(paths, config.WholeEvent)
			break
		}
		paths = append(paths, file.RedactedEventPaths()...)
	}
	m.paths[source] = paths
	return paths
}

// maskEvent masks the fields of an event's body, and any other field that repeats one of their values.
func (m eventMasks) maskEvent(source string, content []byte) []byte {
	_, masked := httpcall.NewRedactor(config.Redact{Body: m.pathsOf(source)}).Response(nil, content)
	return masked
}

// masksField reports whether any version of a source file takes one of the given fields from a masked part.
func (m eventMasks) masksField(source string, fields func(*sources.Spec) []sources.Field) bool {
	isMasked := func(f sources.Field) bool {
		return f.Path != nil && slices.ContainsFunc(m.pathsOf(source), func(p config.Path) bool { return p.Covers(f.Path) })
	}
	return m.sources.First(source, func(s *sources.Spec) bool { return slices.ContainsFunc(fields(s), isMasked) }) != nil
}

func customerField(s *sources.Spec) []sources.Field { return []sources.Field{s.Customer} }
func searchFields(s *sources.Spec) []sources.Field  { return s.Search }

// sourcesMasking returns the sources for which masksField is true. The result is never nil.
func (m eventMasks) sourcesMasking(fields func(*sources.Spec) []sources.Field) []string {
	names := []string{}
	for _, v := range m.sources {
		if v.Number == 1 && m.masksField(v.Aggregate, fields) {
			names = append(names, v.Aggregate)
		}
	}
	return names
}

// storedCustomer is the customer of a create event as it is stored.
type storedCustomer struct {
	value string // a keyed hash if the event is encrypted
	event saga.ID
	// encryptedBody is nil unless the event is encrypted. It is empty if the body is gone.
	encryptedBody []byte
}

// customer returns the customer that users may read, or render.Mask.
func (m eventMasks) customer(source string, stored storedCustomer) string {
	switch {
	case stored.value == "":
		return ""
	case m.masksField(source, customerField):
		return render.Mask
	case stored.encryptedBody == nil:
		return stored.value
	}
	content, err := m.store.DecryptEvent(stored.encryptedBody, stored.event)
	if err != nil {
		return render.Mask
	}
	content = m.maskEvent(source, content)
	for _, v := range slices.Backward(m.sources) { // an earlier version may have named another field
		if v.Aggregate != source {
			continue
		}
		if customer := v.Facts(content).Customer; m.store.IsStoredForm(stored.value, customer) {
			return customer
		}
	}
	return render.Mask
}
