package dbidentity

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// ForeignIdentity is an identity that another database has had since this one was last recovered. That database was
// either a copy of this one, or its successor if this one was restored from an older backup.
type ForeignIdentity struct {
	Number int `json:"number"`
	// Address is that of the process that created the identity.
	Address string    `json:"address"`
	Since   time.Time `json:"since"`
}

// ForeignIdentities returns the foreign identities that Kafka knows, oldest first. The result stays the same until a
// recovery has finished. A database that was never used has none, because it has no history to prefer to Kafka's.
func (r *Recovery) ForeignIdentities(ctx context.Context) ([]ForeignIdentity, error) {
	c := r.checker
	var own []string
	var lastFinished int
	err := c.conn.QueryRow(ctx, `SELECT array_agg(token::text), coalesce(max(number) FILTER (WHERE finished_at IS NOT NULL), 0)
		FROM ebb.database_identities`).Scan(&own, &lastFinished)
	if err != nil {
		return nil, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	if lastFinished == 0 {
		return nil, nil
	}
	published, err := c.kafka.identities(ctx)
	if err != nil {
		return nil, err
	}
	var foreign []ForeignIdentity
	listed := map[string]bool{} // a recovery publishes its identity each time it is resumed
	for _, p := range published {
		token := p.Token.String()
		if p.Number < lastFinished || slices.Contains(own, token) || listed[token] {
			continue
		}
		listed[token] = true
		foreign = append(foreign, ForeignIdentity{Number: p.Number, Address: p.Address, Since: p.At})
	}
	return foreign, nil
}

// ForeignResults returns the choice of the unfinished recovery that Begin would continue, or "".
func (s State) ForeignResults() string {
	if !s.Unfinished() || s.superseded() {
		return ""
	}
	return s.Identity.ForeignResults
}
