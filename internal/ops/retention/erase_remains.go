package retention

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// Remainder is a table or topic that still holds erased data.
type Remainder struct {
	Table    string `json:"table,omitempty"`
	Database string `json:"database,omitempty"` // the reference in the source file; empty for Ebb's
	Source   string `json:"source,omitempty"`   // the source that writes to Table
	Topic    string `json:"topic,omitempty"`
	// Expires is when the topic's last affected record expires. It is nil if that never happens or
	// if Error explains why it is unknown.
	Expires *time.Time `json:"expiresAt,omitempty"`
	Error   string     `json:"error,omitempty"`
}

// remainsTimeout limits the requests to Kafka in Remains.
const remainsTimeout = 30 * time.Second

// Remains lists the tables and topics that keep copies of the plan's data. It requires brokers.
func (x Eraser) Remains(ctx context.Context, p *Plan) ([]Remainder, error) {
	client, err := x.Kafka.NewClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, remainsTimeout)
	defer cancel()
	var out []Remainder
	var names []string
	for _, v := range p.Sources() {
		if v.HasStream() && !v.Outbox.RowsDeleted() {
			out = append(out, Remainder{Table: v.Outbox.Table, Database: v.Outbox.Database, Source: v.Aggregate})
		}
		names = append(names, v.Topic(x.Namespace))
	}
	if len(names) > 0 {
		names = append(names, schemas.OwnTopics(x.Namespace)...)
	}
	for _, name := range names {
		r := Remainder{Topic: name}
		keep, err := topics.Retention(ctx, kadm.NewClient(client), name)
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			continue
		case err != nil: // for example, Ebb may only read a team's topic
			r.Error = err.Error()
		case keep > 0: // count from now, because Ebb does not store events that have no destination
			r.Expires = new(time.Now().Add(keep).UTC())
		}
		out = append(out, r)
	}
	return out, nil
}

// Empty reports whether the plan found nothing to erase.
func (p *Plan) Empty() bool { return len(p.Aggregates)+len(p.DeadLetters) == 0 && p.Mentions == 0 }

// Summary states the size of the plan, such as "Erase the data of 2 of 3 aggregates".
func (p *Plan) Summary() string {
	summary := fmt.Sprintf("Erase the data of %d of %d aggregates", p.Erasable(), len(p.Aggregates))
	if others := p.Mentions + int64(len(p.DeadLetters)); others > 0 {
		summary += fmt.Sprintf(" and %d other records", others)
	}
	return summary
}

// Erasable counts the aggregates that are not skipped.
func (p *Plan) Erasable() (n int) {
	for _, a := range p.Aggregates {
		if a.SkipReason == "" {
			n++
		}
	}
	return n
}

// ErrIncomplete means that some of the selected data may still be in Ebb's database.
var ErrIncomplete = errors.New("the erasure is incomplete")

// Incomplete returns ErrIncomplete if some data could not be searched or, once the plan has been
// executed, if aggregates were skipped.
func (p *Plan) Incomplete(executed bool) error {
	var problems []string
	if executed && p.Erasable() < len(p.Aggregates) {
		problems = append(problems, "some aggregates could not be erased yet; rerun the command after they finish")
	}
	if len(p.Unsearched) > 0 {
		problems = append(problems, "some events could not be searched; look up the customer's aggregates in the service, "+
			"and erase each with "+suggest.Erase("SOURCE/ID").Code())
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(problems, "; "))
}
