package schemas

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"
)

// Refresh compares the cached IDs of the client's event types with the registry and updates them if
// the registry was rebuilt with different IDs. If it fails with a [NotRegisteredError] or an
// [UnavailableError], the cached IDs remain in use.
//
// Refresh is meant to be called periodically. Each call looks up the next event type in turn. It looks up all of them
// if that one has changed, or if the previous call has failed, as it does while a registry is being rebuilt. A change to
// only some of the types is therefore noticed within as many calls as there are types.
func (c *Client) Refresh(ctx context.Context) error {
	err := c.refresh(ctx)
	c.refreshFailed.Store(err != nil)
	return err
}

func (c *Client) refresh(ctx context.Context) error {
	messages := c.events.messages
	if len(messages) == 0 || c.refreshFailed.Load() {
		return c.refreshAll(ctx)
	}
	turn := c.refreshes.Add(1)
	m := messages[turn%int64(len(messages))]
	id, err := c.lookup(ctx, m)
	if err != nil {
		return err
	}
	if cached, ok := c.ids.Load(m); ok && cached == id {
		return nil
	}
	return c.refreshAll(ctx)
}

func (c *Client) refreshAll(ctx context.Context) error {
	ids := map[*message]int{}
	changed := false
	for _, m := range c.events.messages {
		cached, ok := c.ids.Load(m)
		id, err := c.lookup(ctx, m)
		if err != nil {
			return err
		}
		ids[m] = id
		changed = changed || ok && cached != id
	}
	if !changed {
		return nil
	}
	c.log.WarnContext(ctx, "schemas: registry IDs changed, reloading schemas")
	// Keep the old IDs of the client's types readable for in-flight records, unless they were
	// reassigned to another of those types.
	c.writers.Range(func(id, w any) bool {
		if c.events.byName[w.(*writer).root.name] == nil {
			c.writers.Delete(id)
		}
		return true
	})
	for m, id := range ids {
		c.cacheID(m, id)
	}
	c.cache.saveIDs(ctx, ids)
	c.generation.Add(1)
	return nil
}

// Confirm asks the registry for the schemas that came from the [Cache] during an outage, in case it has been rebuilt with
// other IDs. It is meant to be called periodically.
func (c *Client) Confirm(ctx context.Context) {
	for key := range c.unconfirmed.Range {
		id := key.(int)
		_, err := c.sourceOf(ctx, id, "schema ID "+strconv.Itoa(id))
		if isUnavailable(err) {
			return
		}
		c.unconfirmed.Delete(id)
		if _, lost := errors.AsType[*UnknownSchemaError](err); !lost {
			c.writers.Delete(id) // the next record fetches it again
			c.generation.Add(1)
		}
	}
}

// lookup fetches the schema ID of an event type from the registry.
func (c *Client) lookup(ctx context.Context, m *message) (int, error) {
	found, err := c.sr.LookupSchema(ctx, m.Subject(c.ns), sr.Schema{Schema: m.Schema})
	if notFound(err, codeSubject, codeVersion, codeSchema) {
		return 0, &NotRegisteredError{Subject: m.Subject(c.ns)}
	}
	if err == nil && found.ID <= 0 {
		err = errors.New("response has no schema ID")
	}
	if err != nil {
		return 0, unavailable("subject "+m.Subject(c.ns), err)
	}
	return found.ID, nil
}
