package dbidentity

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// identityPrefix starts the key of an identity's record. The token follows, so that compaction keeps every identity.
const identityPrefix = "database/"

// identityRecord is the value of a record in the topic.
type identityRecord struct {
	Number       int       `json:"number"`
	Token        uuid.UUID `json:"token"`
	Installation uuid.UUID `json:"installation"`
	SystemID     string    `json:"systemId"`
	Timeline     int64     `json:"timeline"`
	At           time.Time `json:"at"`
	// Address is that of the process that published the record.
	Address string `json:"address"`
	// Automatic is that of the [ForeignIdentity] that other databases see.
	Automatic bool `json:"automatic,omitempty"`
	// KeySecret lets a recovery derive the same idempotency keys after the database is lost.
	KeySecret []byte `json:"keySecret"`
	// EventFormat lets a recovery keep the format after the database is lost. If it is missing, the format is Avro.
	EventFormat schemas.Format `json:"eventFormat,omitempty"`
}

// kafka reads and writes the identity in Kafka.
type kafka struct {
	client *kgo.Client
	topic  string
	cache  topicCache
}

func newKafka(cluster process.Kafka, topic string) (*kafka, error) {
	client, err := cluster.NewClient(
		kgo.ClientID("ebb-identity"), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.KeepControlRecords(), kgo.FetchMaxWait(500*time.Millisecond), kgo.MetadataMinAge(250*time.Millisecond),
	)
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	return &kafka{client: client, topic: topic}, nil
}

// ensure creates the topic if necessary, and returns its ID.
func (k *kafka) ensure(ctx context.Context) (uuid.UUID, error) {
	if err := topics.CreateCompacted(ctx, k.client, k.topic); err != nil {
		return uuid.Nil, err
	}
	for {
		id, err := topics.ObserveID(ctx, k.client, k.topic)
		if err != nil {
			return id, err
		}
		if id != uuid.Nil {
			return id, nil
		}
		if !sleep.For(ctx, 100*time.Millisecond) { // wait for metadata to propagate
			return uuid.Nil, ctx.Err()
		}
	}
}

// latest returns the latest published identity, or nil if there is none.
func (k *kafka) latest(ctx context.Context) (*identityRecord, error) {
	published, err := k.identities(ctx)
	if err != nil {
		return nil, err
	}
	return latestOf(published), nil
}

func latestOf(published []identityRecord) *identityRecord {
	var out *identityRecord
	for _, p := range published {
		if out == nil || p.Number >= out.Number {
			out = &p
		}
	}
	return out
}

// publish writes id to the topic, with the key secret and the event format of db.
func (k *kafka) publish(ctx context.Context, db pgsession.Database, id Identity, address string) error {
	secret, err := sagastore.ReadKeySecret(ctx, db)
	if err != nil {
		return err
	}
	format, err := sagastore.ReadEventFormat(ctx, db)
	if err != nil {
		return err
	}
	_, err = k.write(ctx, identityPrefix+id.Token.String(), identityRecord{
		Number: id.Number, Token: id.Token, Installation: id.Installation, SystemID: id.Server.SystemID, Timeline: id.Server.Timeline,
		At: time.Now().UTC(), Address: address, Automatic: id.Automatic, KeySecret: secret[:], EventFormat: format,
	})
	return err
}
