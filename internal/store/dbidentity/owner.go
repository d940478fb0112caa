package dbidentity

import (
	"cmp"
	"context"
	"slices"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// Owner returns the address of the database that owns Kafka, or [suggest.NoOwner]. That is the address at which the
// database was first used or last recovered. It reads only Kafka.
func Owner(ctx context.Context, cfg Config) (string, error) {
	latest, err := readLatest(ctx, cfg)
	if err != nil {
		return "", err
	}
	return ownerOf(latest), nil
}

// OwnerFormat returns the event format of the database that owns Kafka, or "" if none does. It reads only Kafka.
func OwnerFormat(ctx context.Context, cfg Config) (schemas.Format, error) {
	latest, err := readLatest(ctx, cfg)
	if err != nil {
		return "", err
	}
	if latest == nil {
		return "", nil
	}
	return cmp.Or(latest.EventFormat, schemas.Avro), nil
}

func readLatest(ctx context.Context, cfg Config) (*identityRecord, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	latest, _, err := c.readKafka(ctx)
	return latest, err
}

func ownerOf(latest *identityRecord) string {
	if latest == nil {
		return suggest.NoOwner
	}
	return latest.Address
}

// CheckDisplaced returns a [*RejectedError] unless the address that a takeover names is that of Kafka's [Owner].
func CheckDisplaced(address, owner string) error {
	switch owner {
	case address:
		return nil
	case suggest.NoOwner:
		return reject(OtherOwner, "--takeover names %q, but no database owns this Kafka", address)
	}
	return reject(OtherOwner, "--takeover names %q, but Kafka belongs to the database at %s", address, owner)
}

// CheckTakeover is like [CheckDisplaced]. If this database has already taken over at this address, it also accepts the
// previous owner, so that the command can be repeated.
func (r *Recovery) CheckTakeover(ctx context.Context, s State, address string) error {
	c := r.checker
	mismatch := CheckDisplaced(address, ownerOf(s.published))
	if mismatch == nil || s.published == nil || s.superseded() {
		return mismatch
	}
	if !c.cfg.EmbeddedPostgres && s.published.Address != c.address() {
		return mismatch
	}
	published, err := c.kafka.identities(ctx)
	if err != nil {
		return err
	}
	earlier := slices.DeleteFunc(published, func(p identityRecord) bool { return p.Token == s.Identity.Token })
	if address == ownerOf(latestOf(earlier)) && s.Identity.Number > 1 { // no takeover creates the first identity
		return nil
	}
	return mismatch
}
