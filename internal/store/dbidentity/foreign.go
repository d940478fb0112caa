package dbidentity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
)

// ForeignIdentity is an identity that another database has had since this one was last recovered. That database was
// either a copy of this one, or its successor if this one was restored from an older backup.
type ForeignIdentity struct {
	Number int `json:"number"`
	// Address is that of the process that created the identity.
	Address string `json:"address"`
	// KnownAddress reports whether this database's services have used Address too.
	KnownAddress bool `json:"knownAddress"`
	// Automatic reports whether the monitor created the identity after a failover.
	Automatic bool      `json:"automatic"`
	Since     time.Time `json:"since"`
}

// ForeignIdentities returns the foreign identities that Kafka knows, oldest first. The result stays the same until a
// recovery has finished. used is false if no service has ever run on this database, so that every identity is foreign.
func (r *Recovery) ForeignIdentities(ctx context.Context) (foreign []ForeignIdentity, used bool, err error) {
	c := r.checker
	var own, addresses []string
	var lastFinished int
	err = c.conn.QueryRow(ctx, `WITH latest AS (
		SELECT number, addresses FROM ebb.database_identities WHERE finished_at IS NOT NULL ORDER BY number DESC LIMIT 1
	) SELECT array(SELECT token::text FROM ebb.database_identities),
		coalesce((SELECT number FROM latest), 0), (SELECT addresses FROM latest)`).Scan(&own, &lastFinished, &addresses)
	if err != nil {
		return nil, false, fmt.Errorf("read ebb.database_identities: %w", err)
	}
	published, err := c.kafka.identities(ctx)
	if err != nil {
		return nil, false, err
	}
	foreign = []ForeignIdentity{}
	indexes := map[uuid.UUID]int{}
	for _, p := range published {
		if p.Number < lastFinished || slices.Contains(own, p.Token.String()) {
			continue
		}
		id := ForeignIdentity{
			Number: p.Number, Address: p.Address, KnownAddress: slices.Contains(addresses, p.Address), Automatic: p.Automatic,
			Since: p.At,
		}
		if i, listed := indexes[p.Token]; listed { // a recovery publishes its identity each time it is resumed
			foreign[i] = id
			continue
		}
		indexes[p.Token] = len(foreign)
		foreign = append(foreign, id)
	}
	return foreign, lastFinished > 0, nil
}

// ImportsForeign reports whether Begin would continue an unfinished recovery that imports foreign results.
func (s State) ImportsForeign() bool {
	return s.Unfinished() && !s.superseded() && s.Identity.ImportsForeign
}
