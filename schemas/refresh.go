package schemas

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/sr"
)

// Refresh compares the cached ids of our event types with the registry, and adopts the registry's if
// it was rebuilt with different ones. On an error, a [NotRegisteredError] or an [UnavailableError],
// the cached ids stay in use.
func (c *Client) Refresh(ctx context.Context) error {
	ids, changed := map[*message]int{}, false
	for _, m := range contract().messages {
		id, err := c.lookUp(ctx, m)
		if err != nil {
			return err
		}
		cached, ok := c.ids.Load(m)
		ids[m], changed = id, changed || ok && cached != id
	}
	if !changed {
		return nil
	}
	c.log.WarnContext(ctx, "schemas: the registry has assigned new ids; reloading schemas")
	// Our old ids stay readable, for records in flight, unless another of our types has taken them.
	c.writers.Range(func(id, w any) bool {
		if contract().byName[w.(*writer).root.name] == nil {
			c.writers.Delete(id)
		}
		return true
	})
	c.known.change(ctx, func(d *knownData) bool { clear(d.Schemas); return true })
	for m, id := range ids {
		c.learn(m, id)
		c.known.learnID(ctx, m, id)
	}
	c.generation.Add(1)
	return nil
}

// lookUp asks the registry for the id of one of our types.
func (c *Client) lookUp(ctx context.Context, m *message) (int, error) {
	found, err := c.sr.LookupSchema(ctx, m.Subject, sr.Schema{Schema: m.Schema})
	if notFound(err, codeSubject, codeVersion, codeSchema) {
		return 0, &NotRegisteredError{Subject: m.Subject}
	}
	if err == nil && found.ID <= 0 {
		err = errors.New("the reply has no schema id")
	}
	if err != nil {
		return 0, unavailable("subject "+m.Subject, err)
	}
	return found.ID, nil
}
